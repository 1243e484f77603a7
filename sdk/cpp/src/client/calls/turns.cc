#include "client/calls/turns.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/calls/waits.h"
#include "client/core.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::seconds kTimeForTurn{1};          // or half of a shorter timeout
constexpr std::chrono::milliseconds kDeadlineMargin{5};  // a request may fail this long before its deadline

Turn noting_overload(Turn turn, TimePoint deadline) {
  const auto end = [place = turn.notes, deadline](TurnNotes* notes) mutable {
    notes->overloaded = BootClock::now() >= deadline - kDeadlineMargin;
    place = nullptr;
  };
  turn.notes = {turn.notes.get(), end};
  return turn;
}

}  // namespace

Task<Result<Turn>> take_turn(Core& core, const char* operation, const std::string& name, Limit limit) {
  const std::string subject = std::string(operation) + " " + name;
  Turn turn = core.turns().enter(subject);
  if (!turn.reached.stop_requested() && limit.deadline != kNever) {
    const auto needed = std::min<BootClock::duration>((limit.deadline - BootClock::now()) / 2, kTimeForTurn);
    const Status in_time = co_await wait_for(core, turn.reached, limit.until(limit.deadline - needed));
    if (!in_time && turn.notes->overloaded) turn = core.turns().enter(subject);
  }
  Status reached = co_await wait_for(core, turn.reached, limit);
  if (reached) co_return noting_overload(std::move(turn), limit.deadline);
  co_return fail(explain_timeout(std::move(reached.error()),
                                 "timed out waiting to " + subject + ", behind other calls of this client"));
}

}  // namespace conclave::inline v1::internal
