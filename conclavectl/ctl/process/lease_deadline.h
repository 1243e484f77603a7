// The times at which work under a lock must end, so that it has ended before the lock's lease can expire.
//
// As fractions of the TTL, counted from the last acknowledged keepalive:
//
//   0.10  The next keepalive is sent. In the worst case, an outage begins just before that.
//   0.60  An outage of half the TTL has ended.
//   0.65  The keepalive has been repeated.
//   0.75  The work is asked to stop, or later if it needs less time.
//   0.95  The work is killed.
#pragma once

#include <chrono>
#include <functional>

#include "conclave/session.h"

namespace ctl {

inline constexpr int kHolderKeepalivesPerTtl = 10;

// Reads CLOCK_BOOTTIME, which all processes share, and which also runs while the machine sleeps.
std::chrono::nanoseconds boot_time();

// Not thread-safe. The session must outlive it.
class LeaseDeadline {
 public:
  // `held` returns whether the lock is still held. `grace` is the time that the work needs to stop; it gets at most a
  // fifth of the TTL.
  LeaseDeadline(const conclave::Session& session, std::function<bool()> held, std::chrono::milliseconds grace);

  // Returns the boot_time() at which the work must be killed. Keepalives postpone it, and nothing advances it.
  std::chrono::nanoseconds kill_at();

  // Returns the time until the work must be asked to stop, or zero if that is due or the lock is lost.
  std::chrono::milliseconds time_to_stop();
  bool must_stop() { return time_to_stop().count() == 0; }

 private:
  const conclave::Session& session_;
  const std::function<bool()> held_;
  const std::chrono::milliseconds margin_;
  const std::chrono::milliseconds grace_;
  std::chrono::nanoseconds kill_at_{1};  // in the past; zero would disarm a timer
};

}  // namespace ctl
