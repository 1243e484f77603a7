// Competes with the other consumers of a Queue or a PriorityQueue for its first unclaimed item.
#pragma once

#include <cstddef>
#include <optional>

#include "client/core.h"
#include "recipes/queue_items.h"
#include "runtime/limit.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

// One call of pop or claim. `losses` is how often other consumers have been faster during the call.
class Consumer {
 public:
  enum class Kind : std::uint8_t { kPop, kClaim };

  Consumer(Core& core, QueueOrder order, Kind kind) : core_(core), order_(std::move(order)), kind_(kind) {}
  virtual ~Consumer() = default;

  // Returns true once take() has succeeded. If there is no unclaimed item, it waits for one, or returns false.
  Task<Result<bool>> compete(bool wait, Limit limit);

 protected:
  // What is known about the queue. Unset: it must be read.
  using Head = std::optional<QueueHead>;

  virtual Task<Result<QueueHead>> read(std::size_t losses, Limit limit) = 0;
  // Takes one of the first items of `head`, which has some. If it returns false, it may set `next`.
  virtual Task<Result<bool>> take(QueueHead head, Head& next, std::size_t losses, Limit limit) = 0;

  Core& core_;
  const QueueOrder order_;
  Turn turn_;  // set during compete()

 private:
  Task<Result<Head>> await_item(const QueueHead& empty, std::size_t losses, Limit limit);

  const Kind kind_;
  bool saw_claims_change_ = false;  // that is why await_item() has ended
};

}  // namespace conclave::inline v1::internal
