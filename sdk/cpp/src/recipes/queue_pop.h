// Deletes the first unclaimed item of a queue.
#pragma once

#include <optional>
#include <string>

#include "recipes/queue_items.h"

namespace conclave::inline v1::internal {

// Returns the item's value. If there is no such item, it waits for one, or returns nothing.
Task<Result<std::optional<std::string>>> pop_item(Core& core, QueueOrder order, bool wait, Limit limit);

}  // namespace conclave::inline v1::internal
