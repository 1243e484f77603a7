// What ends a call early: its deadline and its stop token.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "conclave/call.h"
#include "conclave/result.h"
#include "runtime/clock.h"

namespace conclave::inline v1::internal {

inline Error stopped_error() { return {.code = Code::kCancelled, .message = "stopped by the caller"}; }

// Returns `interruption`, with this message and detail if it is a timeout.
inline Error explain_timeout(Error interruption, std::string message, const ErrorDetail& detail = {}) {
  if (interruption.code != Code::kDeadlineExceeded) return interruption;
  return {.code = Code::kDeadlineExceeded, .message = std::move(message), .detail = detail};
}

// Not an aggregate, so that it can be a temporary in co_await; see task.h.
struct Limit {
  explicit Limit(TimePoint until = kNever, std::stop_token token = {}) : deadline(until), stop(std::move(token)) {}
  // `usual` applies if `call` has no timeout.
  Limit(const CallOptions& call, std::optional<std::chrono::milliseconds> usual)
      : Limit(deadline_of(call, usual), call.stop) {}
  static Limit of(const CallOptions& call) { return {call, std::nullopt}; }  // for calls that wait by nature

  bool stopped() const { return stop.stop_requested(); }
  bool expired() const { return BootClock::now() >= deadline; }

  Limit until(TimePoint earlier) const { return Limit(std::min(deadline, earlier), stop); }
  Limit with(const AnyStop& any) const { return Limit(deadline, any.token()); }  // `any` should include `stop`
  CallOptions rest() const { return rest_of(deadline, stop); }

  TimePoint deadline;
  std::stop_token stop;
};

}  // namespace conclave::inline v1::internal
