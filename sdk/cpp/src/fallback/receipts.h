// Steps of recipes that find out what happened when a response is lost.
#pragma once

#include <functional>

#include "client/calls/kv_tasks.h"
#include "client/core.h"
#include "conclave/watch.h"
#include "lock/write_protocol.h"

namespace conclave::inline v1::internal {

// Searches the history from `options.from` for a batch that `wanted` accepts; null accepts any. For changes that have
// already happened.
Task<Result<WatchBatch>> find_change(Core& core, WatchOptions options, Limit limit,
                                     std::function<bool(const WatchBatch&)> wanted);

// A search from `seen` that finds no trace of a write proves nothing if a restored cluster has applied the write at an
// earlier revision. This fails unless the key had the revision of `known` at `seen`, and its value if that is not
// empty.
Task<Status> confirm_seen(Core& core, const KeyValue& known, Revision seen, Limit limit);

// The error of a write whose outcome could not be determined, because of `cause`.
Error unresolved(Error cause);

// To tell its own success from another client's after a lost response, it stores a random receipt in a second key.
Task<Result<Changed>> change_with_receipt(Core& core, const Change& change, Limit limit);

}  // namespace conclave::inline v1::internal
