#include "client/identity/once_call.h"

#include <algorithm>
#include <string>
#include <utility>

#include "client/calls/attempt_failure.h"
#include "client/calls/waits.h"
#include "client/core.h"
#include "client/identity/fallback_log.h"
#include "client/identity/rebuild.h"
#include "client/identity/registration.h"
#include "client/identity/settle.h"
#include "codec/codec.h"

namespace conclave::inline v1::internal {

namespace {

constexpr int kResendsMax = 8;

using Step = Identity::Step;
using Resolution = std::optional<Result<Reply>>;

bool is_registration(const Request& request) { return request.method.name() == method::kRegister.name(); }
bool changes_keys(const Request& request) {
  return !is_registration(request) && request.method.name() != method::kLeaseGrant.name();
}
bool is_uncertain(const Error& error) { return error.outcome == Outcome::kMayHaveHappened; }

// The cluster no longer knows the ID, or does not serve its routes.
bool is_lost_identity(const Error& error) {
  return error.detail.cause == ErrorCause::kUnknownClient || error.detail.cause == ErrorCause::kNoSuchRoute;
}

// The cluster has said that no request with the ticket was applied.
void mark_not_applied(Error& error) {
  if (is_uncertain(error))
    error.outcome = error.code == Code::kNotFound ? Outcome::kNeverWorks : usual_outcome(error.code);
}

}  // namespace

bool OnceCall::serves(const Request& request) {
  return (request.method.operation != nullptr && request.effect != Effect::kNone) || is_registration(request);
}

void OnceCall::conclude(Result<Reply>& result) {
  if (result && uncertainty_) result->uncertain = true;
  if (!result && uncertainty_ && !is_uncertain(result.error())) {
    result.error().outcome = Outcome::kMayHaveHappened;
    result.error().message = *uncertainty_ + "; sending the write again failed: " + result.error().message;
  }
  release_results_when_idle(*core_);
}

Task<Result<Reply>> OnceCall::run() {
  Identity& identity = core_->identity();
  Ticket ticket;
  Ticket* const wanted = is_registration(request_) ? nullptr : &ticket;
  if (const std::uint64_t newest = changes_keys(request_) ? core_->watch_starts().newest() : 0; newest != 0) {
    Status started = co_await start_watches(newest);
    if (!started) co_return fail(std::move(started.error()));
  }
  while (true) {
    const Result<Step> step = co_await await_identity(wanted);
    if (!step) co_return fail(step.error());
    if (wanted == nullptr) co_return Reply();
    if (*step == Step::kPlain) co_return co_await send(std::move(request_), policy_);
    ticket.stores_data = request_.returns_keys;
    const TimePoint first_sent = BootClock::now();
    Result<Reply> reply = co_await send(enclose(request_, ticket), policy_);
    Result<bool> applied = was_applied(reply, ticket);
    Resolution resolved;
    if (applied && *applied) {
      identity.finish(ticket, Identity::End::kDecided);
      resolved = co_await complete(ticket, *reply);
    } else {
      Error error{Code::kInternal, Outcome::kMayHaveHappened, "the server's response to the write is empty"};
      if (!applied) error = std::move(applied.error());
      resolved = co_await resolve_failure(ticket, std::move(error));
    }
    if (!resolved) continue;
    if (*resolved) (*resolved)->sent_at = first_sent;  // any attempt may be the one that started a lease's TTL
    co_return std::move(*resolved);
  }
}

// The write does not wait for the watches themselves, because a proxy may block streams and still forward writes. An
// empty transaction needs no permission. Its member may lag, which only makes the watches begin earlier.
Task<Status> OnceCall::start_watches(std::uint64_t newest) {
  History& history = core_->history();
  while (true) {
    const History::Known known = history.known();
    Request empty_txn{.method = method::kTxn, .body = "{}"};
    auto reply = co_await send(std::move(empty_txn), policy_);
    if (!reply) co_return fail(std::move(reply.error()));
    report_.attempts -= 1;  // as for a registration
    history.heard(reply->header.revision, known, false);
    if (history.epoch() != known.epoch) continue;  // the revision may be of either history
    core_->watch_starts().start_after(newest, std::max(reply->header.revision, Revision{known.revision}), known.epoch);
    co_return Status();
  }
}

Task<Result<Step>> OnceCall::await_identity(Ticket* ticket) {
  Identity& identity = core_->identity();
  std::stop_token changed;
  std::optional<Identity::Unrepeatable> unrepeatable;
  if (request_.effect == Effect::kOnce) unrepeatable = {policy_.purpose != Purpose::kApplication, policy_.deadline};
  while (true) {
    const Step step = identity.next(ticket, unrepeatable);
    if (step == Step::kIdentified || step == Step::kPlain) co_return step;
    if (step == Step::kRegister) {
      Status registered = co_await register_client();
      if (!registered) co_return fail(std::move(registered.error()));
    } else if (step == Step::kConfirm && ticket != nullptr) {
      Status confirmed = co_await confirm_id(*ticket);
      if (!confirmed) co_return fail(std::move(confirmed.error()));
    } else if (changed.stop_possible()) {
      const Status waited = co_await wait_for(*core_, changed, Limit(policy_.deadline, cancellation_.token()));
      if (!waited && waited.error().code != Code::kDeadlineExceeded) co_return fail(cancellation_.error());
      if (!waited) co_return fail(identity_timeout(*core_));
    }
    changed = identity.changed().next();  // before the next look at the state
  }
}

// Of a registration that succeeds, only the repeats count as attempts of the write.
Task<Status> OnceCall::register_client() {
  Identity& identity = core_->identity();
  int requests = 0;
  const SendRequest send_counted = [this, &requests](Request request) {
    ++requests;
    return send(std::move(request), policy_);
  };
  auto registered = co_await request_id(send_counted);
  if (!registered) {
    identity.registration_failed();
    co_return fail(std::move(registered.error()));
  }
  report_.attempts -= requests;
  std::optional<std::string>& id = registered->id;
  if (!id) {
    if (identity.unsupported()) log_fallback(*core_, registered->refusal);
    co_return Status();
  }
  identity.registered(std::move(*id));
  settle_in_background(*core_);  // of an ID that was kept
  co_return Status();
}

// The cluster evicts idle IDs first. A write that learns of the eviction only after an unanswered attempt has an
// unknown outcome. If the confirmation is refused, the write goes ahead and reports its own error.
Task<Status> OnceCall::confirm_id(const Ticket& ticket) {
  Identity& identity = core_->identity();
  const auto reply = co_await send(abandon_request(ticket), policy_);
  Status confirmed = record_abandonment(identity, ticket, reply);
  const bool unanswered =
      !confirmed && (cancellation_.token().stop_requested() || confirmed.error().code == Code::kUnavailable ||
                     confirmed.error().code == Code::kDeadlineExceeded);
  identity.end_confirming(!unanswered);
  if (unanswered) {
    mark_not_applied(confirmed.error());
    co_return confirmed;
  }
  report_.attempts = std::max(report_.attempts - 1, 0);  // as for a registration
  co_return Status();
}

// An error describes one attempt. If an earlier one is unanswered, only abandoning the write tells its outcome.
Task<Resolution> OnceCall::resolve_failure(const Ticket& ticket, Error error) {
  Identity& identity = core_->identity();
  const auto is_final = [&error] { return error.detail.cause == ErrorCause::kWriteBarred || is_lost_identity(error); };
  bool asks = is_uncertain(error) && !is_final();
  if (is_uncertain(error) && error.detail.cause == ErrorCause::kNoSuchRoute) {
    identity.doubt();
    const Result<Step> step = co_await await_identity(nullptr);
    asks = step == Step::kIdentified;
  }
  if (asks) {
    auto reply = co_await send(abandon_request(ticket), unbudgeted());
    Result<bool> applied = was_applied(reply, ticket);
    if (applied && *applied) {
      identity.finish(ticket, Identity::End::kDecided);
      co_return co_await complete(ticket, *reply);
    }
    if (applied) {
      mark_not_applied(error);
    } else if (applied.error().detail.cause == ErrorCause::kUnknownClient) {
      error = std::move(applied.error());  // that, not the refusal, is why the outcome is unknown
      error.outcome = Outcome::kMayHaveHappened;
    }
  }
  // The next ticket gets the reason, if it still holds.
  if (error.detail.cause == ErrorCause::kWriteBarred) mark_not_applied(error);
  identity.finish(ticket, is_uncertain(error) ? Identity::End::kAbandoned : Identity::End::kRefused);
  note_lost_identity(ticket, error);
  settle_in_background(*core_);
  if (is_final() && may_resend(error)) co_return Resolution();
  if (error.detail.cause == ErrorCause::kWriteBarred) error.code = Code::kUnavailable;  // kAborted means a lost lock
  co_return Resolution(fail(std::move(error)));
}

void OnceCall::note_lost_identity(const Ticket& ticket, Error& error) {
  if (error.detail.cause == ErrorCause::kNoSuchRoute) core_->identity().doubt();
  if (error.detail.cause != ErrorCause::kUnknownClient) return;
  core_->identity().forgotten(ticket);
  error.message =
      "the cluster has forgotten this client, because it was restored, has too many clients, or "
      "has changed its authentication";
}

Task<Resolution> OnceCall::complete(const Ticket& ticket, Reply& reply) {
  reply.uncertain = false;
  if (!reply.envelope.incomplete) co_return Resolution(std::move(reply));
  const int attempts = report_.attempts;
  const SendRequest read = [this](Request request) { return send(std::move(request), unbudgeted()); };
  Status rebuilt = co_await rebuild_values(request_, reply, read);
  if (rebuilt || rebuilt.error().code == Code::kOutOfRange) {
    Status same = co_await check_same_history(ticket);
    if (!same) rebuilt = fail(std::move(same.error()));
  }
  report_.attempts = attempts;
  if (rebuilt) co_return Resolution(std::move(reply));
  Error& error = rebuilt.error();
  if (changed_keys(reply.result)) {
    error.outcome = Outcome::kMayHaveHappened;
    error.message = "the write was applied at revision " + std::to_string(number(reply.header.revision)) +
                    ", but its response cannot be read from the history: " + error.message;
  }
  const bool history_gone = error.detail.cause == ErrorCause::kCompacted || is_lost_identity(error);
  if (history_gone && may_resend(error)) co_return Resolution();
  co_return Resolution(fail(std::move(error)));
}

// A restored cluster reuses revisions for other values, but knows no earlier ID. Abandoning a write that was applied
// changes nothing, and shows whether the ID is still known.
Task<Status> OnceCall::check_same_history(const Ticket& ticket) {
  auto reply = co_await send(abandon_request(ticket), unbudgeted());
  if (reply || reply.error().code == Code::kOutOfRange) co_return Status();  // or a later write has raised the floor
  note_lost_identity(ticket, reply.error());
  co_return fail(std::move(reply.error()));
}

bool OnceCall::may_resend(const Error& error) {
  if ((is_uncertain(error) && request_.effect == Effect::kOnce) || ++resends_ > kResendsMax) return false;
  if (is_uncertain(error)) uncertainty_ = error.message;
  return true;
}

// The retry budget must not keep a caller from learning the outcome of its write.
CallPolicy OnceCall::unbudgeted() const {
  CallPolicy policy = policy_;
  if (policy.purpose == Purpose::kApplication) policy.purpose = Purpose::kRecipe;
  return policy;
}

}  // namespace conclave::inline v1::internal
