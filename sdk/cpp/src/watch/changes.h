// How recipes wait for a key to change.
#pragma once

#include "client/core.h"
#include "conclave/watch.h"
#include "runtime/limit.h"
#include "runtime/task.h"
#include "watch/watch_reader.h"

namespace conclave::inline v1::internal {

// Returns the next batch, or a gap after a minute without one. A restore that the client cannot detect may hide the
// awaited change from the watch, so a recipe that waits must read its keys again from time to time.
Task<Result<WatchBatch>> next_or_gap(WatchReader& watch, Limit limit);

// Waits for the first change from `options.from` on, or for a gap, after which the keys must be read again.
Task<Result<WatchBatch>> next_change(Core& core, WatchOptions options, Limit limit);

}  // namespace conclave::inline v1::internal
