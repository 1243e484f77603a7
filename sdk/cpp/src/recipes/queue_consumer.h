// Takes the first item of a Queue or a PriorityQueue.
#pragma once

#include <optional>
#include <string>

#include "client/core.h"
#include "recipes/queue_items.h"
#include "runtime/limit.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

// Deletes the item and returns its value. If the queue is empty, it waits for an item, or returns nothing.
Task<Result<std::optional<std::string>>> take_item(Core& core, QueueOrder order, bool wait, Limit limit);

}  // namespace conclave::inline v1::internal
