// How a participant enters a round of a double barrier.
//
// Each participant creates a key, and the one that completes the count opens the round by putting the ready key. Keys
// older than that put are inside the round. No key is created while a round is open, so rounds never mix.
#pragma once

#include <stop_token>
#include <string>

#include "lock/hold.h"

namespace conclave::inline v1::internal {

inline std::string ready_key(const LockName& name) { return name.name + "/ready"; }

// Creates the key of `own`, and returns the revision at which its round was opened. If `limit` ends the
// wait after the others have counted that key, it enters the round all the same. An error has the outcome
// kMayHaveHappened if they may count the key.
Task<Result<Revision>> enter_round(Hold& own, int count, Limit limit);

}  // namespace conclave::inline v1::internal
