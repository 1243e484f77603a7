// Recomputes the content hash from the rows of a snapshot.
#pragma once

// absl's headers define some of the same annotation macros (to the same meaning), which is fine in this order only.
// clang-format off
#include "base/thread.h"
#include <absl/container/flat_hash_map.h>
// clang-format on

#include <string>

#include "mvcc/content_hash.h"
#include "mvcc/revision.h"
#include "snapshot/format.h"

namespace member {

// The hash of what is alive, as mvcc::Mvcc::content_hash(). Takes memory for each live key, as the key index will.
class LiveHash {
 public:
  void add(const snapshot::Row& row);
  // Whether the rows so far and the rest of `manifest` yield its content hash.
  bool matches(const snapshot::Manifest& manifest) const;

 private:
  struct Hash {  // absl's own takes no std::string_view in Debian's build
    using is_transparent = void;
    size_t operator()(std::string_view key) const { return std::hash<std::string_view>()(key); }
  };
  absl::flat_hash_map<std::string, uint64_t, Hash, std::equal_to<>> live_;
  uint64_t sum_ = 0;
};

inline bool LiveHash::matches(const snapshot::Manifest& manifest) const {
  uint64_t sum = sum_ + mvcc::auth_hash_of(manifest.auth);
  for (const snapshot::ClientRow& client : manifest.clients) sum += mvcc::client_hash_of(client.id, client.state);
  return sum == manifest.content_hash;
}

inline void LiveHash::add(const snapshot::Row& row) {
  if (row.version == 0) {  // a tombstone
    const auto at = live_.find(row.key);
    if (at == live_.end()) return;
    sum_ -= at->second;
    live_.erase(at);
    return;
  }
  uint64_t& hash = live_[row.key];
  sum_ -= hash;
  hash = mvcc::content_hash_of(row.key, row.value, row.create_revision, mvcc::revision_of(row.id).main, row.version,
                               row.lease);
  sum_ += hash;
}

}  // namespace member
