#include "client/calls/conflicts.h"

#include <algorithm>
#include <utility>

#include "client/calls/turns.h"
#include "client/calls/waits.h"
#include "client/core.h"
#include "runtime/blocking.h"

namespace conclave::inline v1::internal {

Conflicts::Conflicts(Core& core, std::chrono::milliseconds pause_max, Limit limit)
    : core_(core), limit_(std::move(limit)), backoff_(pause_max) {}

Result<bool> Conflicts::await_attempt(const std::string& key) {
  ++count_;
  // Others wait for the caller with the turn. An attempt without a read lets it beat those that have none.
  const bool at_once = count_ == 1 || (turn_.reached.stop_requested() && count_ % 2 == 1);
  std::chrono::milliseconds pause{0};
  if (count_ == 2) {
    const TimePoint now = BootClock::now();
    const auto longest = std::min<BootClock::duration>((limit_.deadline - now) / 2, core_.step_timeout());
    turn_ = run_blocking(take_turn(core_, "update", key, limit_.until(now + longest))).value_or(Turn());
  } else if (!at_once) {
    pause = backoff_.next();
  }
  if (auto paused = run_blocking(pause_for(core_, pause, limit_)); !paused) return fail(std::move(paused.error()));
  return at_once;
}

}  // namespace conclave::inline v1::internal
