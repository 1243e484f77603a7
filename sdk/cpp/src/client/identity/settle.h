// Bars the writes that the client has abandoned, so that none of them is applied later, and releases the stored
// results that it no longer needs.
#pragma once

#include <chrono>
#include <stop_token>

#include "client/calls/request.h"
#include "client/identity/identity.h"
#include "runtime/limit.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

class Core;

inline constexpr std::chrono::milliseconds kCloseWaitsForSettling{500};

// Reports the reply to abandon_request(ticket) to the identity. Fails unless it shows that the cluster has applied the
// request, or has forgotten the ID.
Status record_abandonment(Identity& identity, const Ticket& ticket, const Result<Reply>& reply);

// Succeeds once each write that was abandoned before this call is either applied or barred. Sends nothing if they are.
Task<Status> settle_abandoned(Core& core, CallPolicy policy, std::stop_token stop);

// Does that in the background, until it succeeds or the client ends.
void settle_in_background(Core& core);

// Releases the stored results in the background, once the client is idle. Call it after each write.
void release_results_when_idle(Core& core);

// Releases them now, for a client that is closing. Blocks until that has succeeded or failed, or until the limit.
// Returns false if it sent nothing.
bool release_results_now(Core& core, const Limit& limit);

}  // namespace conclave::inline v1::internal
