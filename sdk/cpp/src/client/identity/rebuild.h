// Completes the stored outcome of a write with the values that it read, from the store's history.
#pragma once

#include <functional>

#include "client/calls/request.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

using SendRead = std::function<Task<Result<Reply>>(Request)>;

// `outcome` is the response to `write` without the results of its ranges and its previous values. Returns the whole
// response. Needs no permission beyond those of `write`.
Task<Result<Json>> rebuild_values(const Request& write, const Json& outcome, const SendRead& send);

}  // namespace conclave::inline v1::internal
