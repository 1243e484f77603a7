// Estimates how many bytes a compaction would reclaim, by reading the history once from its oldest revision.
#pragma once

#include <cstdint>
#include <deque>

#include "mvcc/mvcc.h"

namespace member {

class HistoryScan {
 public:
  struct Mark {
    int64_t revision = 0;
    int64_t bytes = 0;  // that a compaction at this revision reclaims
  };

  // Reads one short slice. True: it has found `wanted_bytes`, or has read all history.
  Result<bool> advance(mvcc::Reader& reader, int64_t wanted_bytes);
  // Of overwritten values and deleted keys, in the uncompacted history that was read so far.
  int64_t reclaimable_bytes() const { return position_.bytes - reclaimed_bytes_; }
  // The oldest known revision whose compaction reclaims `bytes`, which must not exceed reclaimable_bytes().
  Mark revision_reclaiming(int64_t bytes) const;

 private:
  void skip_compacted(int64_t compacted);
  Status load_events(mvcc::Reader& reader);
  Result<int64_t> count(mvcc::Reader& reader, const mvcc::Event& event);

  Mark position_;  // here and in marks_, bytes count from the start of the scan
  std::deque<Mark> marks_;
  int64_t reclaimed_bytes_ = 0;
  int64_t tombstone_bytes_ = 0;     // at position_: a compaction keeps the tombstones of its own revision
  std::deque<mvcc::Event> events_;  // loaded but not counted: one slice, rounded up to whole revisions
  int64_t loaded_revision_ = 0;
};

}  // namespace member
