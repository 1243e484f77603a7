// Sends one request until it succeeds, fails permanently or times out. This is where an error gets its outcome.
#pragma once

#include <atomic>
#include <stop_token>

#include "client/calls/request.h"
#include "conclave/call_report.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

class Core;

// A stop request with its error. Thread-safe; the first request counts.
class Cancellation {
 public:
  void request(Error why);
  std::stop_token token() const { return source_.get_token(); }
  Error error() const;  // Core::closed_error() without a request, because the client's end also interrupts a wait

 private:
  std::atomic_flag claimed_;
  Error why_;  // published by the stop request
  std::stop_source source_;
};

// Logs in if necessary, and once more if a member rejects the token. Adds the attempts and their endpoint to `report`.
Task<Result<Reply>> transmit(Core& core, Request request, CallPolicy policy, const Cancellation& cancellation,
                             CallReport& report);

}  // namespace conclave::inline v1::internal
