// Tells the items of a queue from other keys below its name, and finds the first items that are not claimed.
//
// A claim rewrites its item, and creates a leased key below claims_prefix() in the same transaction. An item is claimed
// while a key there has the item's modification revision as its create revision. Its version counts the claims.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/core.h"
#include "conclave/kv.h"
#include "runtime/limit.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

// What the two queues have in common: which item is the first.
struct QueueOrder {
  std::string name;
  SortTarget by;  // kCreate for a Queue, kKey for a PriorityQueue
};

// Whether a producer of this SDK or of etcd's Go client would write `kv`, which must be below the queue's name.
bool is_item(const QueueOrder& order, const KeyValue& kv);

// The first unclaimed items of a queue at a revision. There are no others if it has none.
struct QueueHead {
  std::deque<KeyValue> items = {};
  Revision at{};
  std::size_t claims = 0;              // zero if the search needed none of them
  std::vector<KeyValue> claimed = {};  // if it has no items: those claims and the claimed items, without their values
};

// One search for the first items. It refers to its arguments.
class HeadSearch {
 public:
  HeadSearch(Core& core, const QueueOrder& order);

  // The first request of a search for one item with its value, which may be part of a transaction. It suffices unless
  // other keys or claimed items are in the way.
  RangeOptions request() const;
  // Continues with the response to request(), which is null if it is missing.
  Task<Result<QueueHead>> finish(const RangeResult* response, Revision at, Limit limit);

  // The alternative: finds about `wanted` items, without their values. On etcd 3.7, which lists no leases, they may
  // include leased keys, but the first does not if `confirm` is set.
  Task<Result<QueueHead>> list(std::size_t wanted, bool confirm, Limit limit);

 private:
  Task<Result<QueueHead>> settle(std::optional<QueueHead> known, Limit limit);
  Task<Result<QueueHead>> scan(Limit limit);
  Task<Result<RangeResult>> read_page(RangeOptions& page, Limit limit);
  Task<Result<QueueHead>> unclaimed_in(RangeResult page, Revision at, Limit limit);
  bool turn_page(RangeOptions& page, const KeyValue& last) const;  // false if no item can follow
  void remember(Revision unlisted);  // keys that were created from then on have not been listed

  Core& core_;
  const QueueOrder& order_;
  QueueFloor floor_;
  std::size_t wanted_ = 1;
  bool confirm_ = true;
  bool needs_claims_ = false;  // they are read only then, because a pop may have no permission for them

  // What the current scan has seen.
  struct Seen {
    std::optional<std::set<Revision>> claims;
    std::vector<KeyValue> claimed;
    std::optional<Revision> first_item;  // when it was created
    bool other_key_first = false;
  };
  Seen seen_;
};

}  // namespace conclave::inline v1::internal
