// Completes the stored outcome of a write with the values that it read, from the store's history.
#pragma once

#include <string_view>

#include "client/identity/envelope.h"

namespace conclave::inline v1::internal {

// Whether the write with this response put or deleted a key.
bool changed_keys(std::string_view operation, const Json& outcome);

// `outcome` is the response to `write` without the results of its ranges and its previous values. Returns the whole
// response. Needs no permission beyond those of `write`.
Task<Result<Json>> rebuild_values(const Request& write, const Json& outcome, const SendRequest& send);

}  // namespace conclave::inline v1::internal
