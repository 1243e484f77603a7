// Time as the SDK counts it: CLOCK_BOOTTIME, which also runs while the machine sleeps, as the server's leases do, and
// what tests have added to it (testing::Clock).
#pragma once

#include <time.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>

#include "conclave/call.h"

namespace conclave::inline v1::internal {

// How far tests have moved the clock of this process, in nanoseconds.
inline std::atomic<std::int64_t> clock_moved{0};

struct BootClock {
  using duration = std::chrono::nanoseconds;
  using rep = duration::rep;
  using period = duration::period;
  using time_point = std::chrono::time_point<BootClock>;
  static constexpr bool is_steady = true;
  static time_point now() noexcept;  // of the calling thread's Platform
};
using TimePoint = BootClock::time_point;

// Who waits for a time by other means than the Loop looks again when the clock was moved: `moved` wakes it, from the
// thread that moved the clock. The last member of its owner.
class OnClockMoved {
 public:
  explicit OnClockMoved(std::function<void()> moved);
  ~OnClockMoved();
  OnClockMoved(const OnClockMoved&) = delete;
  OnClockMoved& operator=(const OnClockMoved&) = delete;

 private:
  const std::function<void()> moved_;
  friend void move_clock(std::chrono::nanoseconds by);
};
void move_clock(std::chrono::nanoseconds by);  // forward only

constexpr TimePoint kNever = TimePoint::max();
// Longer timeouts are no limit: their sum with now would overflow.
constexpr std::chrono::hours kTimeoutMax{24 * 365 * 10};

inline TimePoint after(std::chrono::milliseconds timeout) {
  if (timeout > kTimeoutMax) return kNever;
  return BootClock::now() + timeout;
}
inline TimePoint deadline_of(const CallOptions& call, std::optional<std::chrono::milliseconds> usual) {
  if (call.timeout) return after(*call.timeout);
  return usual ? after(*usual) : kNever;
}
// What is left of a call's time, for one of its parts. Rounded up, but no time left is no time.
inline CallOptions rest_of(TimePoint deadline, const std::stop_token& stop) {
  if (deadline == kNever) return {.timeout = std::chrono::milliseconds::max(), .stop = stop};
  return {.timeout = std::chrono::ceil<std::chrono::milliseconds>(deadline - BootClock::now()), .stop = stop};
}

}  // namespace conclave::inline v1::internal
