#include "client/calls/turns.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/calls/waits.h"
#include "client/core.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::seconds kTimeForTurn{1};  // or half of a shorter timeout

std::string subject_of(const char* operation, const std::string& name) { return std::string(operation) + " " + name; }

}  // namespace

Task<Result<Turn>> take_turn(Core& core, LocalQueue& queue, std::string name, Limit limit) {
  Turn turn = queue.enter(name);
  if (!turn.reached.stop_requested() && limit.deadline != kNever) {
    const auto needed = std::min<BootClock::duration>((limit.deadline - BootClock::now()) / 2, kTimeForTurn);
    const Status in_time = co_await wait_for(core, turn.reached, limit.until(limit.deadline - needed));
    if (!in_time) turn = queue.enter(name);
  }
  Status reached = co_await wait_for(core, turn.reached, limit);
  if (!reached) co_return fail(std::move(reached.error()));
  co_return turn;
}

Task<Result<Turn>> take_turn(Core& core, const char* operation, const std::string& name, Limit limit) {
  const std::string subject = subject_of(operation, name);
  auto turn = co_await take_turn(core, core.turns(), subject, limit);
  if (turn) co_return turn;
  co_return fail(explain_timeout(std::move(turn.error()),
                                 "timed out waiting to " + subject + ", behind other calls of this client"));
}

bool has_callers(Core& core, const char* operation, const std::string& name) {
  return !core.turns().try_enter(subject_of(operation, name));
}

}  // namespace conclave::inline v1::internal
