#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/core.h"
#include "conclave/discovery.h"
#include "conclave/range_pager.h"
#include "discovery/record.h"
#include "runtime/retry.h"

namespace conclave {
inline namespace v1 {

Result<std::vector<std::string>> list_services(const Client& client, CallOptions call) {
  constexpr std::int64_t kKeysPerPage = 500;
  const auto deadline = internal::deadline_of(call, internal::Access::core(client).call_timeout());
  RangePager pager(
      client, {.key = std::string(internal::kServicesPrefix), .prefix = true, .limit = kKeysPerPage, .keys_only = true},
      PageRevision::kLatest);
  std::set<std::string> names;
  while (!pager.done()) {
    auto page = pager.next({.call = internal::rest_of(deadline, call.stop)});
    if (!page) return fail(std::move(page.error()));
    for (const KeyValue& kv : page->kvs) {
      const auto name = internal::parse_record_key(kv.key);
      if (name && names.emplace(name->service).second) pager.skip_past(internal::service_prefix(name->service));
    }
  }
  return std::vector<std::string>(names.begin(), names.end());
}

}  // namespace v1
}  // namespace conclave
