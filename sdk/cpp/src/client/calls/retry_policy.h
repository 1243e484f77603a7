// How one call is repeated. This is the only place where a call's purpose and method affect its retries.
#pragma once

#include <chrono>
#include <cstddef>

#include "client/calls/request.h"

namespace conclave::inline v1::internal {

struct Tuning;

struct RetryPolicy {
  TimePoint deadline = kNever;
  TimePoint retry_until = deadline;  // later, a failed attempt is replaced only elsewhere and beside an open one
  bool repeatable = true;            // although an earlier attempt may have taken effect
  bool budgeted = false;
  // The copies that may be open beside the first attempt. With none, an attempt that was sent is awaited until its
  // member has been silent for member_gone_after(), or the attempt itself for `silence_max`.
  std::size_t copies = 3;
  int free_copies = 0;  // they need no retry budget
  BootClock::duration first_delay{};
  BootClock::duration delay_max{};
  BootClock::duration overdue_after{};  // a copy after this much silence is always allowed
  BootClock::duration probe_after{};
  BootClock::duration probe_timeout{};  // of the first probe
  BootClock::duration silence_max = BootClock::duration::max();
  std::chrono::milliseconds pause_max{};  // of the back-off after failures

  BootClock::duration member_gone_after() const { return probe_after + 3 * probe_timeout; }
};

RetryPolicy choose_retry_policy(const Request& request, const CallPolicy& call, const Tuning& tuning, TimePoint now);

}  // namespace conclave::inline v1::internal
