// Finds the deletions of a key range in the cluster's history, using only calls that etcd has too.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "conclave/client.h"
#include "conclave/watch.h"

namespace ctl {

// The keys that were deleted in the revisions `first` to `last`.
struct Deletion {
  std::int64_t first = 0;
  std::int64_t last = 0;
  std::int64_t keys = 0;
  std::string lowest_key = {};
  std::string highest_key = {};

  std::string revisions() const;  // "7" or "7-12"
};

Deletion summarize_deletion(const conclave::WatchBatch& batch);  // the batch must have events

// Replays the delete events of `range`, which has a `range_end`, in revision order. Errors throw.
class DeletionReplay {
 public:
  DeletionReplay(const conclave::Client& client, const conclave::RangeOptions& range, std::int64_t from);

  // Returns the next revision with deletions or the next gap, or nothing after revision `until`. Without `wait`, it
  // also returns nothing if no event has arrived yet.
  std::optional<conclave::WatchBatch> next(std::int64_t until, bool wait = true);

 private:
  conclave::Watch watch_;
  const std::stop_token stop_;
  bool announced_ = false;
};

// Returns `limit` deletions up to revision `until`, oldest first: half are the newest, and the others the largest.
// Revisions that look like the batches of one delete are combined. Reports omissions and gaps on stderr.
std::vector<Deletion> list_deletions(DeletionReplay& replay, std::int64_t until, std::int64_t limit);

}  // namespace ctl
