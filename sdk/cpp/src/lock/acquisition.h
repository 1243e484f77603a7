// Takes locks, permits and leaderships on one lease. This is the only driver of a Waiter.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "lock/hold.h"
#include "lock/lock_spec.h"

namespace conclave::inline v1::internal {

// Waits its turn, first among the session's callers, then among the sessions. `queued` may be null, and runs once the
// key exists.
Task<Result<std::unique_ptr<Hold>>> acquire_hold(std::shared_ptr<SessionCore> session, const LockSpec& spec,
                                                 Limit limit, std::function<void()> queued);

// Returns null if it would have to wait.
Task<Result<std::unique_ptr<Hold>>> try_hold(std::shared_ptr<SessionCore> session, const LockSpec& spec, Limit limit);

// The error of an acquisition that `cause` has ended: the loss of the session, a stop request, a timeout that mentions
// `detail`, or `cause` itself. An interruption has the outcome "nothing happened", because a key that was left behind
// is removed in the background.
Task<Error> acquisition_error(SessionCore& session, const LockSpec& spec, const Limit& limit, Status cause,
                              std::string detail);

}  // namespace conclave::inline v1::internal
