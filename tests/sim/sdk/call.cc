#include "sim/sdk/call.h"

namespace sim::sdk {

namespace {

using conclave::Code;
using Outcome = CallRecord::Outcome;

// A pop or a barrier entry may take 2 s longer than its timeout. The rest covers stalled threads.
constexpr Time kOverrunMax = 2500ms;

CallRecord& add_record(App& app, const char* operation) {
  const std::string id = std::to_string(app.sim.calls.size() + 1);
  return app.sim.calls.emplace_back(
      CallRecord{.id = id, .name = app.name() + "'s " + operation + " " + id, .began = app.sim.moment()});
}

}  // namespace

CallState::CallState(App& owner, const char* operation)
    : app(owner),
      record(add_record(owner, operation)),
      operation_(operation),
      unanswered_before_(owner.process.unanswered),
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
  record.unanswered = app.process.unanswered != unanswered_before_;
  record.outcome = Outcome::kSucceeded;
  if (error != nullptr) {
    record.outcome = error->outcome == conclave::Outcome::kMayHaveHappened ? Outcome::kUnknown : Outcome::kNoEffect;
    record.error = to_string(*error);
    check_error(*error);
  }
  journal.count(error == nullptr ? std::string("done: ") + operation_
                                 : "error: " + std::string(to_string(error->code)));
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
}

}  // namespace sim::sdk
