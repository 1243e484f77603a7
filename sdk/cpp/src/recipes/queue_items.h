// Tells the items of a queue from other keys below its name, and finds the first item.
#pragma once

#include <optional>
#include <string>

#include "client/core.h"
#include "conclave/kv.h"
#include "runtime/limit.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

// What the two queues have in common: which item is the first.
struct QueueOrder {
  std::string name;
  SortTarget by;  // kMod for a Queue, kKey for a PriorityQueue
};

// Whether a producer of this SDK or of etcd's Go client would write `kv`, which must be below the queue's name.
bool is_item(const QueueOrder& order, const KeyValue& kv);

// The first item of a queue, if it had one at a revision.
struct QueueHead {
  std::optional<KeyValue> item;
  Revision at{};
};

// One search for the first item. It refers to its arguments.
class HeadSearch {
 public:
  HeadSearch(Core& core, const QueueOrder& order);

  // The search's first request, which may be part of a transaction. It suffices unless other keys are in the way.
  RangeOptions request() const;
  // Continues with the response to request(), which is null if it is missing.
  Task<Result<QueueHead>> finish(const RangeResult* response, Revision at, Limit limit);

 private:
  Task<Result<QueueHead>> scan(Limit limit);
  bool turn_page(RangeOptions& page, const KeyValue& last);  // false if no item can follow
  void raise_floor(Revision revision);

  Core& core_;
  const QueueOrder& order_;
  QueueFloor floor_;
};

}  // namespace conclave::inline v1::internal
