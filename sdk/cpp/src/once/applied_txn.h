// Rebuilds the lost response of a transaction from the store's history.
#pragma once

#include <stop_token>

#include "client/core.h"
#include "conclave/txn.h"

namespace conclave::inline v1::internal {

// Whether any branch, at any depth, has a put or a delete.
bool has_writes(const Txn& txn);

// The response of `txn` as applied at `revision`. Fails if the history lacks its writes. Needs no permission
// beyond those of `txn`, except to count deleted keys: without it, the count is -1.
Result<TxnResult> rebuild_response(Core& core, const Txn& txn, Revision revision, TimePoint deadline,
                                   const std::stop_token& stop);

}  // namespace conclave::inline v1::internal
