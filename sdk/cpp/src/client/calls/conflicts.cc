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
  if (limit_.stopped()) return fail(stopped_error());
  if (++count_ == 1) return true;
  turn_ = {};
  if (auto paused = run_blocking(pause_for(core_, backoff_.next(), limit_)); !paused)
    return fail(std::move(paused.error()));
  const TimePoint now = BootClock::now();
  const auto longest = std::min<BootClock::duration>((limit_.deadline - now) / 2, core_.step_timeout());
  auto turn = run_blocking(take_turn(core_, "update", key, limit_.until(now + longest)));
  if (!turn && turn.error().code != Code::kDeadlineExceeded) return fail(std::move(turn.error()));
  turn_ = std::move(turn).value_or(Turn());
  return false;
}

}  // namespace conclave::inline v1::internal
