#include "sim/sdk/call.h"

#include <algorithm>
#include <array>
#include <string_view>

namespace sim::sdk {

namespace {

using conclave::Code;
using Outcome = CallRecord::Outcome;

// A pop, a claim or a barrier entry may take 2 s longer than its timeout. The rest covers stalled threads.
constexpr Time kOverrunMax = 2500ms;

constexpr Time kLastAttemptMin = 5ms;  // with less time left, the SDK makes no further attempt

// These succeed only after a write or a recipe's read.
constexpr auto kSettlingOperations = std::to_array<std::string_view>(
    {"add",  "campaign", "claim",   "complete", "try_claim",    "commit", "commit_and_unlock",
     "del",  "enter",    "hold",    "lock",     "open_session", "pop",    "proclaim",
     "push", "put",      "release", "resign",   "try_pop",      "txn",    "unlock",
     "wait"});
// These have no timeout by default.
constexpr auto kWaitingOperations =
    std::to_array<std::string_view>({"campaign", "claim", "enter", "leave", "lock", "pop", "wait"});

CallRecord& add_record(App& app, const char* operation) {
  const std::string id = std::to_string(app.sim.calls.size() + 1);
  return app.sim.calls.emplace_back(CallRecord{.id = id,
                                               .name = app.name() + "'s " + operation + " " + id,
                                               .process = &app.process,
                                               .identified = app.identified(),
                                               .settles = std::ranges::count(kSettlingOperations, operation) > 0,
                                               .began = app.sim.moment()});
}

}  // namespace

CallState::CallState(App& owner, const char* operation)
    : app(owner),
      record(add_record(owner, operation)),
      operation_(operation),
      unanswered_before_(owner.process.unanswered),
      forgotten_before_(owner.process.forgotten),
      paused_before_(owner.time_paused()) {
  Dice& dice = app.sim.dice;
  const std::uint64_t kind = app.sim.loading ? dice.below(10) : 0;
  if (kind == 5) timeout_ = std::chrono::milliseconds::max();
  if (kind == 6 || kind == 7) timeout_ = std::chrono::floor<std::chrono::milliseconds>(dice.spread(500us, 2s));
  if (kind >= 8) app.post(dice.spread(10us, 2s), [stop = stop_] { stop.request_stop(); });
  record.cancel = [&owner, stop = stop_] { owner.post({}, [stop] { stop.request_stop(); }); };
  if (app.sim.journal.tracing())
    app.sim.journal.note(record.name + " begins" + (timeout_ ? ", " + std::to_string(timeout_->count()) + " ms" : ""));
}

void CallState::complete(const conclave::Error* error) {
  Journal& journal = app.sim.journal;
  if (record.outcome != Outcome::kPending) return journal.violation(record.describe() + " completed twice");
  record.ended = app.sim.moment();
  record.next_call = app.sim.calls.size();
  record.unanswered = app.process.unanswered != unanswered_before_;
  record.outcome = Outcome::kSucceeded;
  if (error != nullptr) {
    record.outcome = error->outcome == conclave::Outcome::kMayHaveHappened ? Outcome::kUnknown : Outcome::kNoEffect;
    record.error = to_string(*error);
    record.aborted = error->code == Code::kAborted;
    check_error(*error);
  }
  journal.count(error == nullptr ? std::string("done: ") + operation_
                                 : "error: " + std::string(to_string(error->code)));
  if (app.sim.plan.upgrade_after) journal.count(record.identified ? "call after an upgrade" : "call before an upgrade");
  if (app.ending()) journal.count("call pending when its client ended");
  if (journal.tracing()) journal.note(record.describe());

  if (timeout_ && std::chrono::floor<std::chrono::milliseconds>(took() - kOverrunMax) > *timeout_)
    journal.violation(record.describe() + " overran its timeout");
}

Time CallState::took() const { return record.ended.time - record.began.time - (app.time_paused() - paused_before_); }

void CallState::check_error(const conclave::Error& error) {
  const bool expected = error.code == Code::kDeadlineExceeded || error.code == Code::kCancelled ||
                        error.code == Code::kAlreadyExists || error.code == Code::kResourceExhausted;
  // A timeout while connecting or logging in is reported as kUnavailable.
  const bool timed_out = timeout_ && std::chrono::ceil<std::chrono::milliseconds>(took()) >= *timeout_;
  if (app.sim.plan.faultless() && !expected && !timed_out && !app.ending())
    app.sim.journal.violation(record.describe() + " failed in a run without faults");
  if (record.identified && record.outcome == Outcome::kUnknown && !may_be_uncertain(error))
    app.sim.journal.violation(record.describe() + " has no reason for an unknown outcome");
}

// The only reasons that remain with exactly-once writes.
bool CallState::may_be_uncertain(const conclave::Error& error) const {
  const Plan& plan = app.sim.plan;
  std::optional<std::chrono::milliseconds> timeout = timeout_;
  if (!timeout && std::ranges::count(kWaitingOperations, operation_) == 0) timeout = plan.call_timeout;
  const auto lasted =
      std::chrono::ceil<std::chrono::milliseconds>(record.ended.time - record.began.time + kLastAttemptMin);
  if ((timeout && lasted >= *timeout) || stop_.stop_requested() || app.ending()) return true;
  if (app.process.forgotten != forgotten_before_) return plan.has(Fault::kEvictClients) || record.ended.history > 0;
  if (error.detail.cause == conclave::ErrorCause::kCompacted) return plan.has(Fault::kCompact);
  const bool denied = error.code == Code::kPermissionDenied && plan.has(Fault::kRevokePermission);
  if (error.message.starts_with("the write was applied")) return denied;  // the reads of its response
  // A keepalive has no number, so the refusal of a repeat says nothing about the unanswered request before it.
  if (std::string_view(operation_) == "keep_lease_alive")
    return denied && app.process.unanswered >= unanswered_before_ + 2;
  // Here the outcome is no write's: the participant has waited, and a round may have counted it.
  return std::string_view(operation_) == "enter" && (error.code == Code::kAborted || denied);
}

}  // namespace sim::sdk
