// Waiting in a LocalQueue, for callers whose requests would otherwise conflict with each other.
#pragma once

#include <string>

#include "conclave/result.h"
#include "runtime/limit.h"
#include "runtime/local_queue.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

class Core;

// Returns a turn that is reached. Its errors have kNothingHappened.
//
// A caller that is about to time out moves to the end once. If calls arrive faster than they complete, each would
// otherwise get its turn just before its deadline, and none would succeed.
Task<Result<Turn>> take_turn(Core& core, LocalQueue& queue, std::string name, Limit limit);

// The same among the client's callers of one operation, such as "add to", on one name.
Task<Result<Turn>> take_turn(Core& core, const char* operation, const std::string& name, Limit limit);
bool has_callers(Core& core, const char* operation, const std::string& name);  // whether that would wait

}  // namespace conclave::inline v1::internal
