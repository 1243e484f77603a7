// The leases that are revoked by entries which are committed but not yet applied. Raft loop only.
#pragma once

#include <cstdint>
#include <deque>
#include <unordered_set>
#include <utility>

#include "raft/log.h"

namespace member {

class PendingRevocations {
 public:
  // Covers the entries after `applied_index`, at least up to `committed_index`; each entry is looked at once. False:
  // the log does not hold all of them.
  bool update(const raft::Log& log, uint64_t applied_index, uint64_t committed_index);
  bool contains(int64_t lease) const { return leases_.contains(lease); }

 private:
  uint64_t scanned_index_ = 0;
  std::deque<std::pair<uint64_t, int64_t>> entries_;  // log index and lease; bounded by Raft's limit on unapplied ones
  std::unordered_multiset<int64_t> leases_;
};

}  // namespace member
