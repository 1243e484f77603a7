// Lets the callers of one client take turns where their requests would conflict with each other.
#pragma once

#include <string>

#include "conclave/result.h"
#include "runtime/limit.h"
#include "runtime/local_queue.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

class Core;

// Waits behind the other callers of one operation, such as "add to", on one name. Its errors have kNothingHappened.
//
// If calls arrive faster than they complete, each gets its turn just before its deadline, and none succeeds. Once a
// turn has ended that way, callers with little time left therefore move to the end.
Task<Result<Turn>> take_turn(Core& core, const char* operation, const std::string& name, Limit limit);

}  // namespace conclave::inline v1::internal
