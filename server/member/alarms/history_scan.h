// Estimates how many bytes a compaction would reclaim, by reading the history once from its oldest revision.
#pragma once

#include <cstdint>
#include <deque>

#include "mvcc/mvcc.h"

namespace member {

class HistoryScan {
 public:
  // Reads one short slice. True: it has found `wanted_bytes`, or has read all history.
  Result<bool> advance(mvcc::Reader& reader, int64_t wanted_bytes);
  // Of overwritten values and deleted keys, in the uncompacted history that was read so far.
  int64_t reclaimable_bytes() const { return position_.bytes - reclaimed_.bytes; }
  // The part of reclaimable_bytes() that belongs to deleted keys without a lease, which a user may want to restore.
  int64_t deleted_bytes() const { return position_.deleted_bytes - reclaimed_.deleted_bytes; }
  // The oldest known revision whose compaction reclaims `bytes`, which must not exceed reclaimable_bytes().
  int64_t revision_reclaiming(int64_t bytes) const;

 private:
  struct Mark {
    int64_t revision = 0;
    int64_t bytes = 0;  // that a compaction at this revision reclaims
    int64_t deleted_bytes = 0;
  };

  void skip_compacted(int64_t compacted);
  Status load_events(mvcc::Reader& reader);
  Result<int64_t> count(mvcc::Reader& reader, const mvcc::Event& event);

  Mark position_;  // here and in marks_, bytes count from the start of the scan
  std::deque<Mark> marks_;
  Mark reclaimed_;
  int64_t tombstone_bytes_ = 0;     // at position_: a compaction keeps the tombstones of its own revision
  std::deque<mvcc::Event> events_;  // loaded but not counted: one slice, rounded up to whole revisions
  int64_t loaded_revision_ = 0;
};

}  // namespace member
