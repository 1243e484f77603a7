// Bars the writes that the client has abandoned, so that none of them is applied later.
#pragma once

#include <stop_token>

#include "client/calls/request.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

class Core;

// Succeeds once each write that was abandoned before this call is either applied or barred. Sends nothing if they are.
Task<Status> settle_abandoned(Core& core, CallPolicy policy, std::stop_token stop);

// Does that in the background, until it succeeds or the client ends.
void settle_in_background(Core& core);

}  // namespace conclave::inline v1::internal
