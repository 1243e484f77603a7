#include "client/calls/call.h"

#include <algorithm>
#include <utility>

#include "client/core.h"
#include "client/identity/envelope.h"
#include "codec/codec.h"
#include "runtime/random.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

using CallActions = RetryMachine::Actions;
using Evidence = AttemptFailure::Evidence;
using CallEvent = RetryMachine::Event;

bool is_success(const Json& response, const Request& request) {
  if (has_header(response)) return !decode_error(response);
  return request.method.headerless_field != nullptr && response.is_object() &&
         response.members().size() == (response.has(request.method.headerless_field) ? 1U : 0U);
}

}  // namespace

Call::Call(std::shared_ptr<Core> core, Request request, const CallPolicy& policy, Finished done)
    : core_(std::move(core)),
      request_(std::move(request)),
      survives_close_(policy.survives_close()),
      policy_(choose_retry_policy(request_, policy, core_->tuning(), started_at_)),
      done_(std::move(done)) {}

template <class Handler, class... Arguments>
void Call::handle(Handler handler, Arguments&&... arguments) {
  Deferred deferred;
  {
    const MutexGuard lock(mutex_);
    if (done_) deferred = (this->*handler)(std::forward<Arguments>(arguments)...);
  }
  perform(std::move(deferred));
}

void Call::start() {
  if (core_->ended() || (core_->closed() && !survives_close_)) return cancel(Core::closed_error());
  handle(&Call::step, CallEvent());
}

void Call::cancel(Error why) { handle(&Call::finish, fail(std::move(why))); }

Call::Deferred Call::step(CallEvent event) {
  const TimePoint now = BootClock::now();
  event.members = core_->endpoints().ranking();
  event.random = random_number();
  for (Attempt& attempt : machine_.attempts()) {
    const Exchange* exchange = attempt.exchange.get();  // null while it is being posted
    attempt.sent = exchange == nullptr || exchange->sent();
    // TCP reports progress for a while after any request.
    attempt.transferring = exchange != nullptr && exchange->transferring() &&
                           (exchange->responding() || now >= attempt.started_at + policy_.probe_after);
  }
  if (!machine_.attempts().empty()) {
    event.held_up = core_->endpoints().backlogged();
    event.has_budget = core_->budget().available(now);
  }
  const CallActions actions = machine_.step(event, now);
  if (actions.uses_budget) core_->budget().take(now);
  if (actions.replaced) close(*actions.replaced);
  if (actions.end == CallActions::End::kTimedOut) return finish(fail(timeout_error()));
  if (actions.end == CallActions::End::kOverBudget)
    last_error_.message += last_error_.detail.retry_note = " (not retried: too many retries in this minute)";
  if (actions.end != CallActions::End::kNo) return finish(fail(std::move(last_error_)));
  core_->loop().cancel(timer_);
  timer_ = core_->loop().at(actions.wake_at, [self = shared_from_this()] { self->handle(&Call::step, CallEvent()); });
  if (machine_.attempts().empty()) return {};
  const Attempt last = machine_.attempts().back();
  if (actions.abort != CallActions::Abort::kNo && last.exchange) {
    const bool unsent = last.exchange->cancel_unsent();
    if (unsent || (actions.abort == CallActions::Abort::kAlways && last.exchange->cancel()))
      return failed(last.id, aborted_attempt(*core_, last.endpoint, unsent));
  }
  if (actions.send != CallActions::Send::kNo) {
    ++report_.attempts;
    endpoint_ = last.endpoint;
  }
  return {.send = actions.send, .probe = actions.probe, .attempt = last};
}

void Call::perform(Deferred deferred) {
  const Attempt& attempt = deferred.attempt;
  if (deferred.send != CallActions::Send::kNo) post(attempt, deferred.send == CallActions::Send::kOnNewConnection);
  if (deferred.probe) {
    core_->connection().suspect(
        attempt.endpoint, attempt.started_at, attempt.sent, attempt.probe_timeout,
        weak_call(this, [id = attempt.id](Call& call, Probes::Finding finding) {
          call.handle(&Call::step, CallEvent{.kind = CallEvent::Kind::kProbed, .attempt = id, .finding = finding});
        }));
  }
  if (!deferred.result) return;
  Result<Reply>& result = *deferred.result;
  if (result && request_.effect != Effect::kNone)
    core_->leader_search().wrote(endpoint_, decode_header(result->json).raft_term);
  deferred.done(*this, std::move(result));
}

void Call::post(const Attempt& attempt, bool new_connection) {
  HttpDone done = [self = shared_from_this(), id = attempt.id](const HttpReply& reply) {
    self->handle(&Call::on_reply, id, reply);
  };
  std::shared_ptr<Exchange> exchange;
  if (attempt.id == 1) {
    exchange = core_->batching().post(attempt.endpoint, request_, std::move(done));
  } else {  // a repeated request must not share the fate of others again
    const auto member = core_->endpoints().member(attempt.endpoint);
    if (new_connection) member->forget_idle();
    exchange =
        member->post(request_.method, renewed_body(request_, core_->identity()), !policy_.repeatable, std::move(done));
  }
  {
    const MutexGuard lock(mutex_);
    if (Attempt* open = machine_.find(attempt.id)) return open->exchange.swap(exchange);
  }
  exchange->cancel();  // it has ended or was closed meanwhile
}

Call::Deferred Call::on_reply(int id, const HttpReply& reply) {
  const Attempt* const attempt = machine_.find(id);
  if (attempt == nullptr) return {};
  Endpoints& endpoints = core_->endpoints();
  endpoint_ = attempt->endpoint;
  answered_sent_at_ = attempt->started_at;
  if (reply.status == kHttpOk && reply.failure.empty()) {
    auto json = Json::parse_response(reply.body);
    if (json && !endpoints.belongs(endpoint_, header_cluster(*json), answered_sent_at_))
      return failed(id, foreign_response(*core_, endpoint_));
    if (json && is_success(*json, request_)) {
      endpoints.good(endpoint_);
      if (request_.batchable) endpoints.measured({endpoint_, request_.effect != Effect::kNone, answered_sent_at_});
      std::erase_if(machine_.attempts(), [id](const Attempt& open) { return open.id == id; });
      return finish(
          Reply{.json = std::move(*json), .endpoint = endpoints.url(endpoint_), .sent_at = answered_sent_at_});
    }
  }
  AttemptFailure failure = classify_failure(*core_, endpoint_, request_, policy_.insists, reply);
  if (failure.evidence == Evidence::kHealthy) endpoints.good(endpoint_);
  if (failure.evidence == Evidence::kFailed) {
    if (failure.retry != AttemptFailure::Retry::kNever && !reply.local)
      endpoints.set_last_error(endpoint_, failure.error);
    endpoints.bad(endpoint_, failure.error.message);
  }
  return failed(id, std::move(failure));
}

Call::Deferred Call::failed(int id, AttemptFailure failure) {
  uncertain_ = uncertain_ || failure.may_have_happened;
  last_error_ = std::move(failure.error);
  return step({CallEvent::Kind::kFailed, id, failure.retry, failure.may_have_happened});
}

void Call::close(const Attempt& attempt) {
  if (attempt.exchange && attempt.exchange->cancel_unsent()) return;
  uncertain_ = true;
  if (attempt.exchange) attempt.exchange->cancel();
}

// An earlier error explains more, unless the last attempt had a fair chance.
Error Call::timeout_error() {
  if (report_.attempts == 0) return expired_before_sending();
  const std::vector<Attempt>& open = machine_.attempts();
  const bool awaited = !open.empty() && open.back().id == report_.attempts && open.back().sent;
  const bool had_chance = awaited && policy_.deadline - open.back().started_at >= policy_.probe_after;
  if (!had_chance && !last_error_.message.empty()) return last_error_;
  if (std::ranges::none_of(open, &Attempt::sent)) return connect_timeout(*core_, endpoint_);
  return response_timeout(*core_, endpoint_);
}

Call::Deferred Call::finish(Result<Reply> result) {
  core_->loop().cancel(timer_);
  for (const Attempt& attempt : std::exchange(machine_.attempts(), {})) {
    close(attempt);
    if (!result || attempt.started_at < answered_sent_at_)
      core_->connection().unanswered(attempt.endpoint, attempt.started_at);
  }
  const bool uncertain = uncertain_ && request_.effect != Effect::kNone;
  if (result) result->uncertain = uncertain;
  if (!result && uncertain) result.error().outcome = Outcome::kMayHaveHappened;
  report_.method = request_.method.name();
  if (report_.attempts > 0) report_.endpoint = core_->endpoints().url(endpoint_);
  if (!result) report_.error = result.error();
  report_.duration = BootClock::now() - started_at_;
  return {.done = std::exchange(done_, nullptr), .result = std::move(result)};
}

}  // namespace conclave::inline v1::internal
