#include "sim/sdk/simulation.h"

#include <algorithm>
#include <utility>

namespace sim::sdk {

std::string CallRecord::describe() const {
  const std::string result = outcome == Outcome::kPending ? "pending" : succeeded() ? "succeeded" : error;
  return name + " (" + result + ")";
}

Simulation::Simulation(Plan chosen)
    : plan(std::move(chosen)),
      members(Members::start(plan.cluster)),
      journal(*members),
      dice(plan.cluster.seed << 32),
      scheduler(*members, plan.cluster.seed),
      network(scheduler, *members, journal, plan.cluster.size, dice.next()),
      operator_thread_(scheduler.start_thread(operator_)) {}

bool Simulation::injects(Fault fault, std::uint64_t cases) {
  if (!loading || !plan.has(fault) || !dice.one_in(cases)) return false;
  journal.count(std::string("fault: ") + name_of(fault));
  journal.note(std::string("fault: ") + name_of(fault));
  return true;
}

bool Simulation::sometime_during(const CallRecord& call,
                                 const std::function<bool(const History&, std::int64_t)>& holds) const {
  for (std::size_t index = call.began.history; index <= call.ended.history; ++index) {
    const History& history = members->histories()[index];
    const std::int64_t first = index == call.began.history ? call.began.revision : history.restored_at;
    const std::int64_t last = index == call.ended.history ? call.ended.revision : history.revision();
    for (std::int64_t revision = last; revision >= first; --revision) {
      if (holds(history, revision)) return true;
    }
  }
  return false;
}

bool Simulation::in_any_history(const std::function<bool(const History&)>& holds) const {
  return std::ranges::any_of(members->histories(), holds);
}

void Simulation::check_outcome(const CallRecord& call,
                               const std::function<std::size_t(const History&)>& times_applied) {
  bool applied = false;
  for (std::size_t index = call.began.history; index < members->histories().size(); ++index) {
    const std::size_t times = times_applied(members->histories()[index]);
    applied = applied || times > 0;
    if (times > 1) journal.violation(call.describe() + " was applied " + std::to_string(times) + " times");
    // A history that ended during the call no longer counts.
    if (times > 0 && call.outcome == CallRecord::Outcome::kNoEffect && index >= call.ended.history)
      journal.violation(call.describe() + " was applied");
  }
  if (call.succeeded() && !applied) journal.violation(call.describe() + " was never applied");
  if (call.succeeded() && call.unanswered) journal.count("write succeeded despite a lost message");
  if (call.outcome == CallRecord::Outcome::kUnknown)
    journal.count(applied ? "uncertain write was applied" : "uncertain write was not applied");
}

}  // namespace sim::sdk
