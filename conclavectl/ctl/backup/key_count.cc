#include "ctl/backup/key_count.h"

#include <algorithm>

#include "conclave/text.h"

namespace ctl::backup {
namespace {

// Leased keys do not count toward these two limits, so no number of them hides the loss of the others.
constexpr std::int64_t kUnleasedKeysMax = 100'000;
constexpr std::size_t kUnleasedBytesMax = 64U << 20U;
constexpr std::int64_t kKeysPerListing = 10'000;
constexpr std::int64_t kKeysPerReadMin = 8;  // a value can have megabytes
constexpr std::int64_t kKeysPerReadMax = 64;
constexpr std::size_t kSmallReadBytes = 256U << 10U;

std::int64_t count_unleased(const conclave::Client& client, std::string from, const std::string& end,
                            const conclave::CallOptions& call) {
  std::int64_t count = 0;
  std::size_t bytes = 0;
  std::int64_t limit = kKeysPerReadMin;
  for (;;) {
    const auto listed =
        client.range({.key = from, .range_end = end, .limit = kKeysPerListing, .keys_only = true, .call = call})
            .or_throw();
    for (std::size_t next = 0; next < listed.kvs.size();) {
      if (count >= kUnleasedKeysMax || bytes >= kUnleasedBytesMax)
        return count + listed.count - static_cast<std::int64_t>(next);
      const std::string& first = listed.kvs[next].key;
      next = std::min(next + static_cast<std::size_t>(limit), listed.kvs.size());
      from = listed.kvs[next - 1].key + '\0';
      const auto page = client.range({.key = first, .range_end = from, .limit = limit, .call = call}).or_throw();
      std::size_t page_bytes = 0;
      for (const conclave::KeyValue& kv : page.kvs) {
        page_bytes += kv.value.size();
        if (kv.lease != conclave::LeaseId{}) continue;
        ++count;
        bytes += kv.value.size();
      }
      limit = page_bytes < kSmallReadBytes ? std::min(2 * limit, kKeysPerReadMax) : kKeysPerReadMin;
    }
    if (!listed.more) return count;
  }
}

}  // namespace

std::int64_t count_durable_keys(const conclave::Client& client, const std::stop_token& stop) {
  const std::string unbounded(1, '\0');
  return count_unleased(client, unbounded, "__", {.stop = stop}) +
         count_unleased(client, conclave::prefix_end("__"), unbounded, {.stop = stop});
}

}  // namespace ctl::backup
