#include "client/calls/pending_call.h"

#include <algorithm>
#include <map>
#include <utility>
#include <variant>
#include <vector>

#include "client/calls/retry_machine.h"
#include "client/calls/waits.h"
#include "client/core.h"
#include "client/identity/envelope.h"
#include "client/login.h"
#include "codec/codec.h"
#include "runtime/invariant.h"
#include "runtime/random.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::milliseconds kTokenSpreads{100};  // within that, all members know a new token

bool is_interrupted(const Core& core, const CallPolicy& policy, const Cancellation& cancellation) {
  return cancellation.token().stop_requested() || core.ended() || (core.closed() && !policy.survives_close());
}

// A login that has reached no member is followed by another, after the back-off of Login.
Task<Status> await_login(Core& core, const Request& request, CallPolicy policy, const Cancellation& cancellation) {
  while (core.login()->needed() && !is_interrupted(core, policy, cancellation)) {
    const auto refusal = std::make_shared<HttpReply>();
    std::stop_source ended;
    core.login()->get(false, [refusal, ended](Authorization::Answer answer) mutable {
      if (answer.refusal) *refusal = std::move(*answer.refusal);
      ended.request_stop();
    });
    const Status waited = co_await wait_for(core, ended.get_token(), Limit(policy.deadline, cancellation.token()));
    const std::size_t member = core.endpoints().choose(0);
    if (!waited && waited.error().code == Code::kDeadlineExceeded) co_return fail(login_timeout(core, member));
    if (waited && refusal->status != 0) co_return fail(classify_failure(core, member, request, false, *refusal).error);
  }
  co_return Status();
}

// Passes responses and the findings of probes to a task: at most one for each attempt and each probe.
struct CallInbox {
  struct Arrival {
    int attempt = 0;
    std::variant<HttpReply, Probes::Finding> content;
  };

  void push(Arrival arrival) CONCLAVE_EXCLUDES(mutex) {
    {
      const MutexGuard lock(mutex);
      waiting.push_back(std::move(arrival));
    }
    wakeup.wake();
  }

  std::vector<Arrival> take() CONCLAVE_EXCLUDES(mutex) {
    const MutexGuard lock(mutex);
    return std::exchange(waiting, {});
  }

  Wakeup wakeup;
  AnnotatedMutex mutex;
  std::vector<Arrival> waiting CONCLAVE_GUARDED_BY(mutex);
};

struct WakeInbox {
  std::shared_ptr<CallInbox> inbox;
  void operator()() const { inbox->wakeup.wake(); }
};

// Performs the actions of a RetryMachine. Only its task uses it; whatever reaches the inbox later is ignored.
//
// It does not use wait_for(), whose stop source and coroutine frame for each wait are a large part of a call's cost.
class Transmission {
 public:
  Transmission(Core& core, const Request& request, const CallPolicy& policy, const Cancellation& cancellation)
      : core_(core),
        request_(request),
        call_policy_(policy),
        cancellation_(cancellation),
        policy_(choose_retry_policy(request, policy, core.tuning(), began_at_)) {}

  // Does all that is due. Returns false once there is a result; otherwise await wait(), and call this again.
  bool advance() {
    if (timer_ != 0) core_.loop().cancel(std::exchange(timer_, 0));
    while (!result_) {
      inbox_->wakeup.reset();
      if (const auto arrivals = inbox_->take(); !arrivals.empty()) {
        for (auto next = arrivals.begin(); next != arrivals.end() && !result_; ++next) on_arrival(*next);
      } else if (is_interrupted(core_, call_policy_, cancellation_)) {
        result_ = fail(cancellation_.error());
      } else if (BootClock::now() >= wake_at_) {
        step({});
      } else {
        if (wake_at_ != kNever) timer_ = core_.loop().at(wake_at_, WakeInbox{inbox_});
        return true;
      }
    }
    return false;
  }

  auto wait() { return inbox_->wakeup.wait(); }

  // Closes the remaining attempts.
  Result<Reply>&& finish(CallReport& report) {
    Result<Reply>& result = result_.value();
    for (const Attempt& attempt : machine_.attempts()) {
      if (!exchanges_.contains(attempt.id)) continue;  // it has succeeded
      close(attempt.id);
      if (!result || attempt.started_at < answered_sent_at_)
        core_.connection().unanswered(attempt.endpoint, attempt.started_at);
    }
    report.attempts += attempts_;
    if (attempts_ > 0) report.endpoint = result ? result->endpoint : core_.endpoints().url(endpoint_);
    return std::move(result);
  }

  bool uncertain() const { return uncertain_ && request_.effect != Effect::kNone; }
  TimePoint answered_sent_at() const { return answered_sent_at_; }  // of the last attempt that got a reply

 private:
  using Actions = RetryMachine::Actions;
  using Event = RetryMachine::Event;

  void step(Event event) {
    const TimePoint now = BootClock::now();
    event.members = core_.endpoints().ranking();
    event.random = random_number();
    for (const Attempt& attempt : machine_.attempts()) {
      Exchange& exchange = *exchanges_.at(attempt.id);
      event.last_sent = exchange.sent();
      // TCP reports progress for a while after any request.
      event.transferring |=
          exchange.transferring() && (exchange.responding() || now >= attempt.started_at + policy_.probe_after);
    }
    event.held_up = attempts_ > 0 && core_.endpoints().backlogged();
    event.has_budget = attempts_ > 0 && core_.budget().available(now);
    const Actions actions = machine_.step(event, now);
    wake_at_ = actions.wake_at;
    if (event.kind == Event::Kind::kFailed) exchanges_.erase(event.attempt);
    if (actions.uses_budget) core_.budget().take(now);
    if (actions.replaced != 0) close(actions.replaced);
    if (actions.end == Actions::End::kTimedOut) last_error_ = timeout_error();
    if (actions.end == Actions::End::kOverBudget)
      last_error_.message += last_error_.detail.retry_note = " (not retried: too many retries in this minute)";
    if (actions.end != Actions::End::kNo) result_ = fail(std::move(last_error_));
    if (result_ || machine_.attempts().empty()) return;
    const Attempt& last = machine_.attempts().back();
    std::shared_ptr<Exchange>& exchange = exchanges_[last.id];
    const bool unsent = actions.abort != Actions::Abort::kNo && exchange->cancel_unsent();
    if (unsent || (actions.abort == Actions::Abort::kAlways && exchange->cancel()))
      return failed(last.id, aborted_attempt(core_, last.endpoint, began_at_, unsent));
    if (actions.send != Actions::Send::kNo) exchange = post(last, actions.send == Actions::Send::kOnNewConnection);
    CONCLAVE_INVARIANT(exchanges_.size() == machine_.attempts().size());
    if (!actions.probe) return;
    const auto probed = [inbox = inbox_, id = last.id](Probes::Finding finding) { inbox->push({id, finding}); };
    core_.connection().suspect(last.endpoint, last.started_at, event.last_sent, last.probe_timeout, probed);
  }

  std::shared_ptr<Exchange> post(const Attempt& attempt, bool new_connection) {
    HttpDone done = [inbox = inbox_, id = attempt.id](HttpReply reply) { inbox->push({id, std::move(reply)}); };
    CONCLAVE_INVARIANT(policy_.repeatable || !uncertain_);
    endpoint_ = attempt.endpoint;
    if (++attempts_ == 1) return core_.batching().post(endpoint_, request_, std::move(done));
    const auto member = core_.endpoints().member(endpoint_);  // a repeated request must not share the fate of others
    if (new_connection) member->forget_idle();
    return member->post(request_.method, renewed_body(request_, core_.identity()), !policy_.repeatable,
                        std::move(done));
  }

  void on_arrival(const CallInbox::Arrival& arrival) {
    if (const auto* reply = std::get_if<HttpReply>(&arrival.content)) return on_reply(arrival.attempt, *reply);
    step({.kind = Event::Kind::kProbed,
          .attempt = arrival.attempt,
          .finding = std::get<Probes::Finding>(arrival.content)});
  }

  void on_reply(int id, const HttpReply& reply) {
    const auto attempt = std::ranges::find(machine_.attempts(), id, &Attempt::id);
    if (attempt == machine_.attempts().end()) return;
    Endpoints& endpoints = core_.endpoints();
    endpoint_ = attempt->endpoint;
    answered_sent_at_ = attempt->started_at;
    if (reply.status == kHttpOk && reply.failure.empty()) {
      auto response = decode_response(reply.body, request_.method);
      if (response && !endpoints.belongs(endpoint_, response->header.cluster_id, answered_sent_at_))
        return failed(id, foreign_response(core_, endpoint_));
      if (response && response->is_success) return succeeded(id, std::move(*response));
    }
    AttemptFailure failure = classify_failure(core_, endpoint_, request_, call_policy_.insists(), reply);
    if (failure.evidence == AttemptFailure::Evidence::kHealthy) endpoints.good(endpoint_);
    if (failure.evidence == AttemptFailure::Evidence::kFailed) {
      if (failure.retry != AttemptFailure::Retry::kNever && !reply.local)
        endpoints.set_last_error(endpoint_, failure.error);
      endpoints.bad(endpoint_, failure.error.message);
    }
    failed(id, std::move(failure));
  }

  void succeeded(int id, Response&& response) {
    const bool wrote = request_.effect != Effect::kNone;
    core_.endpoints().good(endpoint_);
    if (request_.batchable) core_.endpoints().measured({endpoint_, wrote, answered_sent_at_});
    if (wrote) core_.leader_search().wrote(endpoint_, response.header.raft_term);
    exchanges_.erase(id);
    Reply& reply = *result_.emplace(tl::in_place, std::move(response));
    reply.endpoint = core_.endpoints().url(endpoint_);
    reply.sent_at = answered_sent_at_;
  }

  void failed(int id, AttemptFailure failure) {
    uncertain_ = uncertain_ || failure.may_have_happened;
    last_error_ = std::move(failure.error);
    step({Event::Kind::kFailed, id, failure.retry, failure.may_have_happened});
  }

  void close(int id) {
    const std::shared_ptr<Exchange> exchange = std::move(exchanges_.extract(id).mapped());
    if (exchange->cancel_unsent()) return;
    uncertain_ = true;
    exchange->cancel();
  }

  // An earlier error explains more, unless the last attempt had a fair chance.
  Error timeout_error() {
    if (attempts_ == 0) return expired_before_sending();
    const std::vector<Attempt>& open = machine_.attempts();
    const auto is_sent = [this](const Attempt& attempt) { return exchanges_.at(attempt.id)->sent(); };
    const bool awaited = !open.empty() && open.back().id == attempts_ && is_sent(open.back());
    const bool had_chance = awaited && policy_.deadline - open.back().started_at >= policy_.probe_after;
    if (!had_chance && !last_error_.message.empty()) return last_error_;
    if (std::ranges::none_of(open, is_sent)) return unsent_timeout(core_, endpoint_, began_at_);
    return response_timeout(core_, endpoint_);
  }

  Core& core_;
  const Request& request_;
  const CallPolicy& call_policy_;
  const Cancellation& cancellation_;
  const TimePoint began_at_ = BootClock::now();
  const RetryPolicy policy_;
  const std::shared_ptr<CallInbox> inbox_ = std::make_shared<CallInbox>();
  const std::stop_callback<WakeInbox> on_cancel_{cancellation_.token(), WakeInbox{inbox_}};
  const std::stop_callback<WakeInbox> on_end_{core_.end_token(), WakeInbox{inbox_}};
  Loop::TimerId timer_ = 0;
  RetryMachine machine_{policy_};
  std::map<int, std::shared_ptr<Exchange>> exchanges_;  // of its attempts, by ID
  TimePoint wake_at_{};
  int attempts_ = 0;
  std::size_t endpoint_ = 0;  // of the last attempt that began or ended
  TimePoint answered_sent_at_{};
  Error last_error_;
  bool uncertain_ = false;  // an attempt without a response may have taken effect
  std::optional<Result<Reply>> result_;
};

}  // namespace

void Cancellation::request(Error why) {
  if (claimed_.test_and_set()) return;
  why_ = std::move(why);
  source_.request_stop();
}

Error Cancellation::error() const { return source_.stop_requested() ? why_ : Core::closed_error(); }

PendingCall::PendingCall(std::shared_ptr<Core> core, Request request, const CallPolicy& policy)
    : core_(std::move(core)), request_(std::move(request)), policy_(policy) {
  report_.method = request_.method.name();
  report_.key = std::move(request_.key);
}

Task<Result<Reply>> PendingCall::perform() {
  const TimePoint started_at = BootClock::now();
  const auto known = core_->history().known();
  const bool linearizable = request_.linearizable;
  const auto close = [](PendingCall& call) { call.cancel(Core::closed_error()); };
  const std::stop_token closed = policy_.survives_close() ? std::stop_token() : core_->close_token();
  const std::stop_callback on_close(closed, weak_call(this, close));
  core_->budget().called(started_at);
  Result<Reply> reply = co_await run();
  conclude(reply);
  if (!reply) report_.error = reply.error();
  report_.duration = BootClock::now() - started_at;
  core_->metrics().finished(report_);
  if (reply) core_->history().heard(reply->header.revision, known, linearizable);
  co_return reply;
}

Task<Result<Reply>> PendingCall::send(Request request, CallPolicy policy) {
  Login* const login = request.method.needs_login ? core_->login() : nullptr;
  bool uncertain = false;
  Result<Reply> reply;
  for (bool renewed = false;; renewed = true) {
    Status ready;
    if (login != nullptr && login->needed() && BootClock::now() < policy.deadline)
      ready = co_await await_login(*core_, request, policy, cancellation_);
    if (!ready) {
      reply = fail(std::move(ready.error()));
      break;
    }
    Transmission transmission(*core_, request, policy, cancellation_);
    while (transmission.advance()) {
      co_await transmission.wait();
    }
    reply = transmission.finish(report_);
    uncertain = uncertain || transmission.uncertain();
    if (reply || login == nullptr || renewed || !Login::concerns(reply.error())) break;
    if (!login->renew(transmission.answered_sent_at()))
      (void)co_await pause_for(*core_, kTokenSpreads, Limit(policy.deadline, cancellation_.token()));
  }
  if (reply) reply->uncertain = uncertain;
  if (!reply && uncertain) reply.error().outcome = Outcome::kMayHaveHappened;
  co_return reply;
}

}  // namespace conclave::inline v1::internal
