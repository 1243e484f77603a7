#include "ctl/usage/version_estimate.h"

#include <algorithm>

#include "conclave/maintenance.h"
#include "ctl/doctor/metrics_page.h"

namespace ctl {

bool is_replay_safe(const conclave::ClientOptions& options, const NextCall& call) {
  for (const std::string& endpoint : options.endpoints) {
    const auto page = conclave::Maintenance::open(options, endpoint).or_throw().fetch("/metrics", call());
    if (page) return MetricsPage(page->body).is_from_conclave();
  }
  return false;
}

conclave::Revision oldest_revision(const conclave::Client& client, const std::string& key, const NextCall& call) {
  std::int64_t compacted = 0;
  std::int64_t readable = number(client.range({.key = key, .count_only = true, .call = call()}).or_throw().revision);
  while (readable - compacted > 1) {
    const std::int64_t middle = compacted + (readable - compacted) / 2;
    const auto read =
        client.range({.key = key, .revision = conclave::Revision{middle}, .count_only = true, .call = call()});
    if (!read && read.error().code != conclave::Code::kOutOfRange) throw conclave::Exception(read.error());
    (read ? readable : compacted) = middle;
  }
  return conclave::Revision{readable};
}

std::vector<std::int64_t> stored_versions(const conclave::Client& client, const std::vector<conclave::KeyValue>& page,
                                          conclave::Revision oldest, const NextCall& call) {
  const auto spans_compaction = [oldest](const conclave::KeyValue& kv) {
    return kv.create_revision < oldest && kv.mod_revision > oldest;
  };
  std::vector<conclave::KeyValue> before;
  if (const auto first = std::ranges::find_if(page, spans_compaction); first != page.end()) {
    const conclave::RangeOptions range{.key = first->key,
                                       .range_end = page.back().key + '\0',
                                       .limit = 2 * std::ssize(page),
                                       .revision = oldest,
                                       .keys_only = true,
                                       .call = call()};
    before = client.range(range).or_throw().kvs;
  }
  std::vector<std::int64_t> versions;
  for (const conclave::KeyValue& kv : page) {
    const auto old = std::ranges::lower_bound(before, kv.key, {}, &conclave::KeyValue::key);
    if (!spans_compaction(kv)) {
      versions.push_back(kv.mod_revision > oldest ? kv.version : 1);
    } else {  // keys that were deleted since then can displace this one from `before`
      versions.push_back(old != before.end() && old->key == kv.key ? kv.version - old->version + 1 : 2);
    }
  }
  return versions;
}

}  // namespace ctl
