#include "sim/sdk/simulation.h"

#include <algorithm>
#include <utility>

namespace sim::sdk {

namespace {

bool is_earlier(const Position& a, const Position& b) {
  return std::pair(a.history, a.revision) < std::pair(b.history, b.revision);
}

}  // namespace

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

void Simulation::check_outcome(const CallRecord& call, const FindChanges& applications) {
  bool applied = false;
  for (std::size_t index = call.began.history; index < members->histories().size(); ++index) {
    const History& history = members->histories()[index];
    const std::vector<const Change*> changes = applications(history);
    for (const Change* change : changes) {
      if (change->revision > history.restored_at)
        calls[std::stoull(call.id) - 1].applied.push_back({index, change->revision});
    }
    const std::size_t times = changes.size();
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

void Simulation::check_late_writes() {
  for (const CallRecord& call : calls) {
    for (const Position& position : call.applied) {
      if (!may_have_written(call, position))
        journal.violation(call.describe() + " was applied late, at revision " + std::to_string(position.revision));
      if (call.identified && position.history == call.ended.history && position.revision > call.ended.revision)
        journal.count("abandoned write was applied before the client's next");
    }
  }
}

// The last revision that the call can have written.
Position Simulation::last_chance(const CallRecord& call) const {
  Position last{SIZE_MAX, INT64_MAX};
  if (!call.identified) return last;
  if (call.outcome != CallRecord::Outcome::kUnknown) return {call.ended.history, call.ended.revision};
  for (std::size_t index = call.next_call; index < calls.size(); ++index) {
    const CallRecord& later = calls[index];
    if (later.process != call.process) continue;
    if (later.settles && later.succeeded())
      last = std::min(last, {later.ended.history, later.ended.revision}, is_earlier);
    for (const Position& write : later.applied) last = std::min(last, {write.history, write.revision - 1}, is_earlier);
  }
  return last;
}

bool Simulation::may_have_written(const CallRecord& call, const Position& position) const {
  if (!is_earlier({call.began.history, call.began.revision}, position)) return false;
  const Position last = last_chance(call);
  if (last.history >= position.history) return !is_earlier(last, position);
  // A backup can hold an entry that was committed only afterwards. The restored members then commit it again.
  const std::int64_t restored_at = members->histories()[position.history].restored_at;
  return call.began.revision <= restored_at && last.revision >= restored_at;
}

const CallRecord* Simulation::take_author(std::vector<const CallRecord*>& candidates, const Position& position) const {
  const CallRecord* author = nullptr;
  for (const CallRecord* call : candidates) {
    if (!may_have_written(*call, position)) continue;
    if (author == nullptr || is_earlier(last_chance(*call), last_chance(*author))) author = call;
  }
  std::erase(candidates, author);
  return author;
}

}  // namespace sim::sdk
