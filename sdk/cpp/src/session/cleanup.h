// Repeats a request that undoes something in the cluster while no caller waits for it. A Call retries only transient
// errors; this also outlasts refusals, such as those between a password change and the update of password_file.
#pragma once

#include <functional>
#include <string>

#include "client/core.h"

namespace conclave::inline v1::internal {

struct Cleanup {
  std::string action;              // for the log: "cannot <action>"
  std::function<void(Done)> send;  // starts one background call
  // Receives the result of each call, and returns true if another one is needed. Must not block.
  std::function<bool(const Result<Reply>&)> unfinished;
};

// Retries with back-off, at most until the client ends. Client::close() waits for it.
void run_cleanup(Core& core, Cleanup cleanup);

}  // namespace conclave::inline v1::internal
