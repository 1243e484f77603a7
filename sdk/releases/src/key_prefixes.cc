#include "key_prefixes.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "client/calls/drivers.h"
#include "client/core.h"
#include "client/own_permissions.h"
#include "conclave/auth.h"
#include "conclave/text.h"
#include "document/text.h"

namespace conclave::inline v1::internal::releases {
namespace {

constexpr std::size_t kSearchesPerRequest = 100;

// A range of release data, as the server stores it.
struct HistorySearch {
  std::size_t key_prefix_bytes = 0;
  std::string from = {};
  std::string to = {};
};

// Starting from the roles keeps denials out of the audit log.
Result<std::vector<AuthRange>> searchable_ranges(const Store& store) {
  Core& core = Access::core(store.client());
  if (!user_of(core).empty()) {
    const auto status = AuthAdmin(store.client()).status(store.call());  // not every version of etcd reports it
    if (!status || status->enabled) {
      auto ranges = block(core, readable_ranges(core, Limit(store.call(), core.call_timeout())));
      if (ranges || status) return ranges;
    }
  }
  return std::vector{AuthRange::prefix("")};
}

// For each other way to split the whole prefix into a key prefix and a prefix: the data of that prefix, of those inside
// it, and of those around it.
std::deque<HistorySearch> plan_searches(const std::string& own_key_prefix, const std::string& whole,
                                        const std::vector<AuthRange>& readable) {
  std::deque<HistorySearch> searches;
  for (std::size_t split = 0; split <= whole.size(); ++split) {
    if (split == own_key_prefix.size()) continue;
    for (std::size_t end = std::min(split + 1, whole.size()); end <= whole.size(); ++end) {
      if (!ends_prefix(whole[end - 1])) continue;
      const std::string start = whole.substr(0, end).insert(split, kRoot).append(end < whole.size() ? "#" : "");
      for (const AuthRange& range : readable) {
        HistorySearch search{.key_prefix_bytes = split, .from = std::max(start, range.key), .to = prefix_end(start)};
        if (range != AuthRange::from(range.key)) search.to = std::min(search.to, range.range_end);
        if (search.from < search.to) searches.push_back(std::move(search));
      }
    }
  }
  return searches;
}

tl::unexpected<Error> refuse_second_history(const Store& store, const std::string& base, std::size_t key_prefix_bytes) {
  const auto whole = [](const std::string& text) { return '"' + config::printable(text, 2 * kPrefixBytesMax) + '"'; };
  const std::size_t start = key_prefix_bytes + kRoot.size();
  const std::string where = key_prefix_bytes == 0 ? " without a key prefix"
                                                  : " under the key prefix " + whole(base.substr(0, key_prefix_bytes));
  return store.refuse(Code::kFailedPrecondition, "the keys have releases or a schema as " +
                                                     whole(base.substr(start, base.size() - start - 1)) + where +
                                                     "; use that, or delete the keys that begin with " + whole(base) +
                                                     " to give that history up; nothing was written");
}

}  // namespace

Status check_other_key_prefixes(const Store& store) {
  const auto readable = searchable_ranges(store);
  if (!readable) return fail(readable.error());
  const KeySpace& own = Access::core(store.client()).keys();
  std::deque<HistorySearch> searches = plan_searches(own.key(""), own.key(store.prefix()), *readable);
  while (!searches.empty()) {
    Txn txn;
    for (std::size_t i = 0; i < std::min(searches.size(), kSearchesPerRequest); ++i)
      txn.then(op::range({.key = searches[i].from, .range_end = searches[i].to, .limit = 1, .keys_only = true}));
    const auto read = read_ranges(store, KeySpace(), txn);
    if (!read) return read.error().code == Code::kPermissionDenied ? Status{} : fail(read.error());
    for (const OpResult& result : read->results) {
      HistorySearch search = std::move(searches.front());
      searches.pop_front();
      if (result.range()->kvs.empty()) continue;
      // Reports alone are no history. They sort before the schema and the state.
      const std::string& key = result.range()->kvs.front().key;
      const std::string base = key.substr(0, key.find('#', search.key_prefix_bytes) + 1);
      if (key == base + "schema" || key == base + "state")
        return refuse_second_history(store, base, search.key_prefix_bytes);
      search.from = base.empty() ? key + '\0' : std::max(base + "schema", key + '\0');
      if (search.from < search.to) searches.push_back(std::move(search));
    }
  }
  return {};
}

}  // namespace conclave::inline v1::internal::releases
