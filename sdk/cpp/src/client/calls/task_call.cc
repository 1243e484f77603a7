#include "client/calls/task_call.h"

#include <utility>

#include "client/calls/call.h"
#include "client/calls/waits.h"
#include "client/core.h"
#include "client/login.h"
#include "runtime/inline_strand.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::milliseconds kTokenSpreads{100};  // within that, all members know a new token

struct EndedCall {
  Wakeup wakeup;
  Result<Reply> reply;
};

struct EndedLogin {
  std::stop_source ended;
  std::optional<HttpReply> refusal;
};

}  // namespace

bool TaskCall::needs_login(Core& core, const Request& request) {
  return core.login() != nullptr && request.method.needs_login;
}

TaskCall::TaskCall(std::shared_ptr<Core> core, Request request, const CallPolicy& policy, Finished done)
    : core_(std::move(core)), request_(std::move(request)), policy_(policy), done_(std::move(done)) {
  report_.method = request_.method.name();
}

void TaskCall::start() {
  run_inline(run(), [self = shared_from_this()](Result<Reply> result) { self->finish(std::move(result)); });
}

void TaskCall::cancel(Error why) {
  {
    const MutexGuard lock(mutex_);
    if (!why_) why_ = std::move(why);
  }
  cancelled_.request_stop();
}

Error TaskCall::why_cancelled() const {
  const MutexGuard lock(mutex_);
  return why_.value_or(Core::closed_error());
}

void TaskCall::finish(Result<Reply> result) {
  if (!result) report_.error = result.error();
  report_.duration = BootClock::now() - started_at_;
  const Finished done = std::move(done_);
  done(*this, std::move(result));
}

// A login that has reached no member is followed by another, after the back-off of Login.
Task<Status> TaskCall::await_login(const Request& request, TimePoint deadline) {
  while (core_->login()->needed()) {
    if (cancelled_.stop_requested() || core_->ended() || (core_->closed() && !survives_close()))
      co_return fail(why_cancelled());
    const auto login = std::make_shared<EndedLogin>();
    core_->login()->get(false, [login](Authorization::Answer answer) {
      login->refusal = std::move(answer.refusal);
      login->ended.request_stop();
    });
    const Status waited = co_await wait_for(*core_, login->ended.get_token(), Limit(deadline, cancelled_.get_token()));
    const std::size_t member = core_->endpoints().choose(0);
    if (!waited)
      co_return fail(waited.error().code == Code::kDeadlineExceeded ? login_timeout(*core_, member) : why_cancelled());
    const std::optional<HttpReply>& refusal = login->refusal;
    if (refusal && refusal->status != 0)
      co_return fail(classify_failure(*core_, member, request, false, *refusal).error);
  }
  co_return Status();
}

Task<Result<Reply>> TaskCall::send(Request request, CallPolicy policy) {
  const bool logs_in = needs_login(*core_, request);
  bool uncertain = false;  // the request may have taken effect with the rejected token
  Result<Reply> reply;
  for (bool renewed = false;; renewed = true) {
    Status ready;
    if (logs_in && core_->login()->needed() && BootClock::now() < policy.deadline)
      ready = co_await await_login(request, policy.deadline);
    if (ready && cancelled_.stop_requested()) ready = fail(why_cancelled());
    if (!ready) {
      reply = fail(std::move(ready.error()));
      break;
    }
    const auto ended = std::make_shared<EndedCall>();
    PendingCall::Finished done = [ended](const PendingCall& /*unused*/, Result<Reply> result) {
      ended->reply = std::move(result);
      ended->wakeup.wake();
    };
    const auto call = std::make_shared<Call>(core_, std::move(request), policy, std::move(done));
    call->start();
    const auto cancel_call = [this, &call] { std::shared_ptr(call)->cancel(why_cancelled()); };  // may end this task
    const std::stop_callback on_cancel(cancelled_.get_token(), cancel_call);
    co_await ended->wakeup.wait();
    report_.attempts += call->report().attempts;
    if (call->report().attempts > 0) report_.endpoint = call->report().endpoint;
    reply = std::move(ended->reply);
    if (reply || !logs_in || renewed || !Login::concerns(reply.error())) break;
    uncertain = reply.error().outcome == Outcome::kMayHaveHappened;
    request = call->request();
    if (!core_->login()->renew(call->answered_sent_at()))
      (void)co_await pause_for(*core_, kTokenSpreads, Limit(policy.deadline, cancelled_.get_token()));
  }
  if (uncertain && reply) reply->uncertain = true;
  if (uncertain && !reply) reply.error().outcome = Outcome::kMayHaveHappened;
  co_return reply;
}

}  // namespace conclave::inline v1::internal
