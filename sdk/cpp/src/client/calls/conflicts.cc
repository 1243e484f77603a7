#include "client/calls/conflicts.h"

#include <algorithm>
#include <utility>

#include "client/calls/waits.h"
#include "client/core.h"
#include "runtime/blocking.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::seconds kTurnStalledAfter{1};
constexpr std::chrono::seconds kTimeWithoutTurns{1};  // before the deadline; at most a third of the timeout

TimePoint end_of_turns(TimePoint deadline) {
  return deadline - std::clamp<BootClock::duration>((deadline - BootClock::now()) / 3, {}, kTimeWithoutTurns);
}

}  // namespace

Conflicts::Conflicts(Core& core, std::chrono::milliseconds pause_max, Limit limit)
    : core_(core), limit_(std::move(limit)), turns_until_(end_of_turns(limit_.deadline)), backoff_(pause_max) {}

Result<bool> Conflicts::await_attempt(const std::string& key) {
  if (limit_.stopped()) return fail(stopped_error());
  if (++count_ == 1) return true;
  turn_ = {};
  if (auto paused = run_blocking(pause_for(core_, backoff_.next(), limit_)); !paused)
    return fail(std::move(paused.error()));
  if (auto waited = await_turn(key); !waited && waited.error().code != Code::kDeadlineExceeded)
    return fail(std::move(waited.error()));
  return false;
}

Status Conflicts::await_turn(const std::string& key) {
  Turn turn = core_.turns().enter("update " + key);
  while (true) {
    const std::uint64_t ended = turn.notes->turns_ended;
    const TimePoint until = std::min(BootClock::now() + kTurnStalledAfter, turns_until_);
    Status waited = run_blocking(wait_for(core_, turn.reached, limit_.until(until)));
    if (waited) turn_ = turn;
    if (waited || waited.error().code != Code::kDeadlineExceeded) return waited;
    if (until == turns_until_ || turn.notes->turns_ended == ended) return waited;
  }
}

}  // namespace conclave::inline v1::internal
