#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/core.h"
#include "codec/key_space.h"
#include "conclave/discovery.h"
#include "discovery/record.h"
#include "runtime/retry.h"

namespace conclave {
inline namespace v1 {

Result<std::vector<std::string>> list_services(const Client& client, CallOptions call) {
  constexpr std::int64_t kKeysPerPage = 500;
  const auto deadline = internal::deadline_of(call, internal::Access::core(client).call_timeout());
  RangeOptions range;
  range.key = internal::kServicesPrefix;
  range.range_end = internal::prefix_end(range.key);
  range.limit = kKeysPerPage;
  range.keys_only = true;
  std::set<std::string> names;
  while (true) {
    range.call = internal::rest_of(deadline, call.stop);
    auto page = client.range(range);
    if (!page) return fail(std::move(page.error()));
    for (const KeyValue& kv : page->kvs)
      if (const auto name = internal::parse_record_key(kv.key)) names.emplace(name->service);
    if (!page->more || page->kvs.empty()) return std::vector<std::string>(names.begin(), names.end());
    // The remaining instances of the last service are skipped.
    const std::string& last = page->kvs.back().key;
    const auto name = internal::parse_record_key(last);
    range.key = name ? internal::prefix_end(internal::service_prefix(name->service)) : last + '\0';
  }
}

}  // namespace v1
}  // namespace conclave
