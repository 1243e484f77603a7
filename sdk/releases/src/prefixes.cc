#include "prefixes.h"

#include <algorithm>

#include "client/calls/drivers.h"
#include "client/core.h"
#include "client/own_permissions.h"
#include "conclave/auth.h"
#include "conclave/range_pager.h"
#include "conclave/text.h"

namespace conclave::inline v1::internal::releases {
namespace {

// Reads one key per prefix, however many releases and instances it has.
Status scan_prefixes(const Store& store, const std::string& from, const std::string& to, Prefixes& prefixes) {
  RangePager pager(store.client(), {.key = from, .range_end = to, .limit = 1, .keys_only = true},
                   PageRevision::kLatest);
  while (!pager.done()) {
    const auto found = pager.next({.call = store.call()});
    if (!found) return fail(found.error());
    if (found->kvs.empty()) break;
    const std::string& key = found->kvs.front().key;
    const std::size_t mark = key.find('#');
    if (mark == std::string::npos) continue;
    pager.skip_past(key.substr(0, mark + 1));
    prefixes.names.insert(key.substr(kRoot.size(), mark - kRoot.size()));
  }
  return {};
}

}  // namespace

Result<Prefixes> find_prefixes(const Store& store) {
  const std::string root = std::string(kRoot) + store.prefix();
  Prefixes prefixes;
  Core& core = Access::core(store.client());
  const std::string user = user_of(core);
  // Starting from the roles keeps denials out of the audit log, but not every version of etcd reports this status.
  if (user.empty() || !AuthAdmin(store.client()).status(store.call()).value_or(AuthStatus{}).enabled) {
    const Status all = scan_prefixes(store, root, prefix_end(root), prefixes);
    if (all) return prefixes;
    if (all.error().code != Code::kPermissionDenied || user.empty()) return fail(all.error());
  }

  prefixes.complete = false;
  const auto ranges = block(core, readable_ranges(core, Limit(store.call(), core.call_timeout())));
  if (!ranges) return fail(ranges.error());
  const KeySpace& space = core.keys();  // permissions include the client's key prefix
  for (const AuthRange& range : *ranges) {
    const std::string from = std::max(range.key, space.key(root));
    std::string to = space.key(prefix_end(root));
    if (range != AuthRange::from(range.key)) to = std::min(to, range.range_end);
    if (from >= to) continue;
    if (from == space.key(root) && to == space.key(prefix_end(root))) prefixes.complete = true;
    if (auto part = scan_prefixes(store, space.strip(from), space.strip(to), prefixes); !part)
      return fail(part.error());
  }
  return prefixes;
}

}  // namespace conclave::inline v1::internal::releases
