#include "ctl/backup/key_count.h"

#include <algorithm>

#include "conclave/text.h"

namespace ctl::backup {
namespace {

constexpr std::int64_t kInspectedKeysMax = 10'000;
constexpr std::size_t kInspectedBytesMax = 8U << 20U;
constexpr std::size_t kKeysPerRead = 8;  // a value can have megabytes

std::int64_t count_unleased(const conclave::Client& client, const std::string& from, const std::string& end,
                            const conclave::CallOptions& call) {
  const auto all =
      client.range({.key = from, .range_end = end, .limit = kInspectedKeysMax, .keys_only = true, .call = call})
          .or_throw();
  std::int64_t count = 0;
  std::size_t next = 0;
  for (std::size_t bytes = 0; next < all.kvs.size() && bytes < kInspectedBytesMax;) {
    const std::string& first = all.kvs[next].key;
    next = std::min(next + kKeysPerRead, all.kvs.size());
    const auto page =
        client.range({.key = first, .range_end = all.kvs[next - 1].key + '\0', .limit = kKeysPerRead, .call = call})
            .or_throw();
    for (const conclave::KeyValue& kv : page.kvs) {
      bytes += kv.value.size();
      if (kv.lease == conclave::LeaseId{}) ++count;
    }
  }
  return count + all.count - static_cast<std::int64_t>(next);
}

}  // namespace

std::int64_t count_durable_keys(const conclave::Client& client, const std::stop_token& stop) {
  const std::string unbounded(1, '\0');
  return count_unleased(client, unbounded, "__", {.stop = stop}) +
         count_unleased(client, conclave::prefix_end("__"), unbounded, {.stop = stop});
}

}  // namespace ctl::backup
