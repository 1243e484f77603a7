// Completes the stored outcome of a write with the values that it read, from the store's history.
#pragma once

#include "client/identity/envelope.h"

namespace conclave::inline v1::internal {

// Whether the write with this result put or deleted a key.
bool changed_keys(const OpResult& outcome);

// `outcome` is the response to `write` without the results of its ranges and its previous values, which this adds.
// Needs no permission beyond those of `write`.
Task<Status> rebuild_values(const Request& write, Response& outcome, const SendRequest& send);

}  // namespace conclave::inline v1::internal
