// Everything that a task can wait for. Each of these also ends when the client does, with Core::closed_error().
#pragma once

#include <functional>
#include <stop_token>

#include "client/calls/request.h"
#include "conclave/result.h"
#include "runtime/condition.h"
#include "runtime/limit.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

class Core;

// Makes one call, with all its attempts. A recipe's read first bars the client's abandoned writes, which could
// otherwise invalidate its result.
Task<Result<Reply>> send_request(Core& core, Result<Request> request, CallPolicy policy, std::stop_token stop);
Task<Result<Reply>> send_request(Core& core, Result<Request> request, Purpose purpose, const Limit& limit);

// Succeeds once `event` has fired. Otherwise fails with kCancelled or kDeadlineExceeded.
Task<Status> wait_for(Core& core, std::stop_token event, Limit limit);

// The same until `ready` returns true. It runs at once, after each notification, and at the end of the wait.
Task<Status> wait_until(Core& core, Condition& changed, std::function<bool()> ready, Limit limit);

// Waits for `delay`, or until the deadline if that is earlier. Fails only for a stop request or the client's end.
Task<Status> pause_for(Core& core, std::chrono::nanoseconds delay, Limit limit);

// Returns the result of `work`, which may block. It runs in the thread of a blocking call, and otherwise on a callback
// thread. It must own what it uses, because the wait may end first. The result is then false.
Task<bool> run_blocking_work(Core& core, const std::function<bool()>& work, Limit limit);

}  // namespace conclave::inline v1::internal
