#include "client/rpc.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/core.h"
#include "client/identity/envelope.h"
#include "client/login.h"
#include "codec/codec.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

using Evidence = AttemptFailure::Evidence;
using Retry = AttemptFailure::Retry;

constexpr std::chrono::milliseconds kAttemptMin{300};
constexpr std::chrono::milliseconds kTooLate{5};         // less than this left: another attempt is no use
constexpr std::chrono::milliseconds kTokenSpreads{100};  // within that, all members know a new token
constexpr std::chrono::seconds kHedgeAfter{1};
constexpr int kHedgesMax = 3;  // at the pace of kHedgeAfter
constexpr std::chrono::seconds kLateHedgeMin{10};
constexpr std::chrono::seconds kLateHedgeMax{60};
constexpr std::chrono::seconds kBudgetWaitMax{10};
constexpr std::chrono::microseconds kUploadTimePerByte{10};  // on a slow link
constexpr int kSizeAllowanceDivisor = 25;                    // of the call's timeout

constexpr std::chrono::minutes kPatientMax{2};  // enough for a full queue of logins at the default bcrypt cost
constexpr std::chrono::milliseconds kCommitWaitMax{60000};  // a member gives a proposal up much earlier
constexpr std::chrono::milliseconds kProbeSlackMax{5000};

bool is_success(const Json& response, const Request& request) {
  if (has_header(response)) return !decode_error(response);
  return request.method.headerless_field != nullptr && response.is_object() &&
         response.members().size() == (response.has(request.method.headerless_field) ? 1U : 0U);
}

std::chrono::microseconds upload_time(const Request& request) { return kUploadTimePerByte * std::ssize(request.body); }

std::chrono::nanoseconds usual_attempt_max(Purpose purpose, std::chrono::milliseconds call_timeout) {
  if (purpose == Purpose::kApplication || call_timeout > kTimeoutMax) return std::chrono::nanoseconds::max();
  return purpose == Purpose::kRefresh ? call_timeout / 2 : call_timeout;
}

// Each later copy replaces an earlier one, so their interval doubles to let a slow member complete one.
TimePoint next_hedge(Purpose purpose, int hedges, TimePoint started_at) {
  const TimePoint now = BootClock::now();
  if (hedges < kHedgesMax) return now + (purpose == Purpose::kLogin ? 2 * kHedgeAfter : kHedgeAfter);
  return now + std::clamp<std::chrono::nanoseconds>(now - started_at, kLateHedgeMin, kLateHedgeMax);
}

}  // namespace

Call::Call(std::shared_ptr<Core> core, Request request, const CallPolicy& policy, Finished done)
    : core_(std::move(core)),
      request_(std::move(request)),
      policy_(policy),
      done_(std::move(done)),
      backoff_(policy_.pause_max) {}

void Call::start() {
  std::unique_lock lock(mutex_);
  if (over_) return;  // a closing client cancels the call as soon as it is registered
  if (core_->ended() || (core_->closed() && !survives_close())) return finish(lock, fail(Core::closed_error()));
  if (BootClock::now() >= policy_.deadline) return finish(lock, fail(expired_before_sending()));
  lock.unlock();
  attempt();
}

// Reads are tried on each member in turn, each with its share of the time left.
TimePoint Call::attempt_deadline() const {
  const std::size_t members = core_->endpoints().size();
  const auto now = BootClock::now();
  const auto longest = policy_.attempt_max.value_or(usual_attempt_max(policy_.purpose, core_->call_timeout()));
  if (longest < policy_.deadline - now) return now + longest;
  if (members == 1) return policy_.deadline;
  const auto left = std::min<std::chrono::nanoseconds>(policy_.deadline - now, core_->call_timeout());
  const auto share = std::max<std::chrono::nanoseconds>(left / static_cast<int>(members), kAttemptMin);
  return std::min(policy_.deadline, now + share);
}

void Call::attempt() {
  std::unique_lock lock(mutex_);
  if (over_) return;
  Endpoints& endpoints = core_->endpoints();
  if (!endpoints.any_untried(tried_)) tried_ = 0;
  endpoint_ = endpoints.choose(tried_);
  if (core_->login() != nullptr && !is_login() && core_->login()->needed()) return await_login(lock);
  tried_ |= std::uint64_t{1} << endpoint_;
  const int number = ++attempt_;
  const bool first = ++report_.attempts == 1;
  const std::size_t endpoint = endpoint_;
  const TimePoint sent_at = sent_at_ = BootClock::now();
  const auto self = shared_from_this();
  attempt_until_ = attempt_deadline();
  wait_on(number);
  posting_ = number;
  lock.unlock();
  HttpDone done = [self, number, sent_at](HttpReply reply) { self->on_reply(number, std::move(reply), sent_at); };
  // A repeated request must not share the fate of others again.
  auto exchange = first ? core_->batching().post(endpoint, request_, std::move(done))
                        : endpoints.member(endpoint)->post(request_.method, renewed_body(request_, core_->identity()),
                                                           request_.effect == Effect::kOnce, std::move(done));
  lock.lock();
  if (posting_ == number) posting_ = 0;  // else the answer was faster than this thread, and the next one is on its way
  if (!over_ && attempt_ == number) {
    exchange_ = std::move(exchange);
  } else if (over_) {
    lock.unlock();
    exchange->cancel();
  }
}

// A slow login is no failure of a member, and the member is chosen again afterwards.
void Call::await_login(std::unique_lock<std::mutex>& lock) {
  const auto self = shared_from_this();
  const int number = ++attempt_;
  core_->loop().cancel(timer_);
  timer_ = core_->loop().at(policy_.deadline, [self, number] {
    std::unique_lock inner(self->mutex_);
    if (self->over_ || number != self->attempt_) return;
    Error error = login_timeout(*self->core_, self->endpoint_);
    if (self->uncertain_) error.outcome = Outcome::kMayHaveHappened;
    self->finish(inner, fail(std::move(error)));
  });
  lock.unlock();
  core_->login()->get(false, [self, number](Authorization::Answer answer) {
    if (!answer.refusal) return self->attempt();
    std::unique_lock inner(self->mutex_);
    if (self->over_) return;
    self->tried_ |= endpoint_bit(self->endpoint_);
    ++self->report_.attempts;
    inner.unlock();
    answer.refusal->local = true;
    self->on_reply(number, std::move(*answer.refusal), {});
  });
}

// The longer a login has waited, the more a false alarm costs: its place in the member's queue.
std::chrono::milliseconds Call::probe_slack() const {
  if (!is_login()) return {};
  return std::min(std::chrono::duration_cast<std::chrono::milliseconds>(BootClock::now() - sent_at_) / 2,
                  kProbeSlackMax);
}

// Until the attempt is to be given up, but with a look at the member every now and then, if there are others.
void Call::wait_on(int attempt, TimePoint latest) {
  TimePoint until = std::min(attempt_until_, latest);
  if (core_->endpoints().size() > 1 || until > policy_.deadline)
    until = std::min(until, after(core_->tuning().call_quiet + probe_slack()));
  if (may_hedge()) until = std::min(until, next_hedge(policy_.purpose, hedges_, started_at_) + size_allowance());
  core_->loop().cancel(timer_);
  timer_ = core_->loop().at(until, [self = shared_from_this(), attempt] { self->on_timer(attempt); });
}

// Delays the copy of a large request, which may be crossing a slow link behind a proxy or between the members. The
// connection may be dead instead, so the first copy keeps most of the call's time.
std::chrono::nanoseconds Call::size_allowance() const {
  const std::chrono::nanoseconds whole = upload_time(request_);
  return hedges_ > 0 ? whole : std::min(whole, (policy_.deadline - started_at_) / kSizeAllowanceDivisor);
}

// A login is slow and expensive on a healthy member too, so it is sent at most twice.
bool Call::may_hedge() const {
  if (core_->endpoints().size() > 1 || BootClock::now() >= policy_.deadline) return false;
  if (is_login() && (hedges_ >= kHedgesMax || overtaken_sent())) return false;
  return policy_.purpose != Purpose::kRefresh && !request_.method.expensive;
}

// If the member responds to probes, this request's connection may be dead. Keepalives and logins have their own pace.
TimePoint Call::hedge_after_probe_from() const {
  const bool paced = policy_.purpose == Purpose::kRefresh || policy_.purpose == Purpose::kKeepalive || is_login();
  if (paced || request_.effect == Effect::kOnce || request_.method.expensive || hedges_ > 0) return kNever;
  return sent_at_ + kHedgeAfter + size_allowance();
}

// What has silenced one connection, such as a NAT that lost its state, may have silenced them all.
void Call::forget_idle_connections() const {
  for (const std::size_t member : endpoint_indexes(core_->endpoints().active() | endpoint_bit(endpoint_)))
    core_->endpoints().member(member)->forget_idle();
}

bool Call::take_retry(TimePoint now) const {
  return policy_.purpose != Purpose::kApplication || core_->budget().take(now);
}

bool Call::overtaken_sent() const {
  return std::ranges::any_of(overtaken_, [](const auto& earlier) { return earlier.second.exchange->sent(); });
}

// A copy would compete with a transfer for the link. A response may pause for a while, unless a copy is `owed`.
bool Call::awaits_transfer(bool owed) {
  const TimePoint now = BootClock::now();
  const auto downloads = [](const auto& earlier) {
    return earlier.second.exchange->responding() && earlier.second.exchange->transferring();
  };
  if (transferring() || std::ranges::any_of(overtaken_, downloads)) {
    progress_at_ = now;
    return true;
  }
  return !owed && exchange_ && exchange_->responding() && now - std::max(sent_at_, progress_at_) < kLateHedgeMin;
}

// A single endpoint may be a load balancer, so a probe says nothing about the member behind this connection. The
// request is repeated on a new connection instead. The earlier attempt continues, because its member may only be slow.
void Call::hedge(std::unique_lock<std::mutex>& lock) {
  // Only another request can tell the outcome of an identified write, so it always gets one copy.
  const bool owed = request_.method.optional && hedges_ == 0;
  if (awaits_transfer(owed)) return wait_on(attempt_);
  const bool late = ++hedges_ > kHedgesMax;
  const bool write = request_.effect != Effect::kNone;
  forget_idle_connections();
  // These must not be sent twice without need. Their second handshake gets more time, because it may only be slow.
  if (((write && !uncertain_) || is_login()) && exchange_ && !exchange_->sent()) {
    if (hedges_ > 1 && !late) return wait_on(attempt_);
    given_up_unsent();
  }
  if (exchange_) {
    if (request_.effect == Effect::kOnce) return;
    // The budget may take a minute to refill, which is too long to wait on a connection that may be dead.
    const bool overdue = hedges_ == 1 && BootClock::now() - sent_at_ >= kBudgetWaitMax;
    if (!owed && !overdue && exchange_->sent() && !take_retry(BootClock::now())) {
      --hedges_;
      // A write that fails is abandoned, which yields its outcome and adds less load than a copy.
      if (request_.method.optional && !late &&
          BootClock::now() - sent_at_ >= std::min(core_->call_timeout(), kCommitWaitMax) / 2)
        return give_up(lock, "timed out waiting for a response", false);
      return wait_on(attempt_);  // the budget refills
    }
    uncertain_ = uncertain_ || write;
    overtaken_.emplace(attempt_, Overtaken{std::exchange(exchange_, nullptr), endpoint_});
    // Keeps the oldest attempt for a slow member, and the latest ones for dead connections.
    if (late && std::ssize(overtaken_) > kHedgesMax)
      overtaken_.extract(std::next(overtaken_.begin())).mapped().exchange->cancel();
  }
  ++attempt_;
  lock.unlock();
  attempt();
}

void Call::on_reply(int attempt, HttpReply reply, TimePoint sent_at) {
  std::unique_lock lock(mutex_);
  if (over_) return;
  if (const auto earlier = overtaken_.extract(attempt)) {
    auto json = Json::parse_response(reply.body);
    const std::size_t endpoint = earlier.mapped().endpoint;
    // A refusal uses up the write's number, so the later attempts cannot learn its reason.
    if (request_.method.name() == method::kOnceWrite.name() && json && decode_error(*json)) {
      AttemptFailure refusal = classify_failure(*core_, endpoint, request_, policy_, reply);
      if (refusal.retry != Retry::kNever || refusal.may_have_happened) return;
      endpoint_ = endpoint;
      return failed(lock, std::move(refusal));
    }
    if (reply.status != kHttpOk || !reply.failure.empty() || !json || !is_success(*json, request_) ||
        !core_->endpoints().belongs(endpoint, header_cluster(*json), sent_at))
      return;
    endpoint_ = endpoint;
    return succeed(lock, std::move(*json), sent_at);
  }
  if (attempt != attempt_) return;
  core_->loop().cancel(timer_);
  exchange_ = nullptr;
  if (reply.status == kHttpOk && reply.failure.empty()) {
    auto json = Json::parse_response(reply.body);
    if (json && !core_->endpoints().belongs(endpoint_, header_cluster(*json), sent_at)) {
      core_->log(LogLevel::kError,
                 core_->endpoints().url(endpoint_) + " belongs to another cluster; skipping this endpoint");
      return failed(lock, {.error = {.code = Code::kUnavailable,
                                     .message = "the member belongs to another cluster",
                                     .endpoint = core_->endpoints().url(endpoint_)},
                           .evidence = Evidence::kFailed,
                           .retry = Retry::kBudgeted,
                           .may_have_happened = true});
    }
    if (json && is_success(*json, request_)) return succeed(lock, std::move(*json), sent_at);
  }
  AttemptFailure failure = classify_failure(*core_, endpoint_, request_, policy_, reply);
  if (failure.evidence == Evidence::kFailed && failure.retry != Retry::kNever && !reply.local)
    core_->endpoints().set_last_error(endpoint_, failure.error);
  failed(lock, std::move(failure));
}

void Call::succeed(std::unique_lock<std::mutex>& lock, Json json, TimePoint sent_at) {
  core_->endpoints().good(endpoint_);
  finish(lock, Reply{.json = std::move(json),
                     .endpoint = core_->endpoints().url(endpoint_),
                     .sent_at = sent_at,
                     .uncertain = uncertain_});
}

void Call::failed(std::unique_lock<std::mutex>& lock, AttemptFailure failure) {
  if (failure.evidence == Evidence::kHealthy) {
    core_->endpoints().good(endpoint_);
  } else if (failure.evidence != Evidence::kNone) {
    core_->endpoints().bad(endpoint_, failure.error.message, failure.evidence == Evidence::kSilent ? sent_at_ : kNever);
  }
  if (failure.retry == Retry::kAfterLogin) {
    if (!logged_in_again_) return log_in_again();
    failure.retry = Retry::kNever;
  }
  const bool effect = request_.effect != Effect::kNone;
  uncertain_ = uncertain_ || (effect && failure.may_have_happened);
  if (uncertain_) failure.error.outcome = Outcome::kMayHaveHappened;
  last_error_ = failure.error;
  const bool allowed = request_.effect != Effect::kOnce || !uncertain_;
  const auto now = BootClock::now();
  if (failure.retry == Retry::kNever || !allowed || policy_.deadline - now < kTooLate)
    return finish(lock, fail(std::move(failure.error)));
  const bool free = failure.retry == Retry::kFree ||
                    (failure.retry == Retry::kFreeElsewhere && core_->endpoints().any_untried(tried_));
  if (!free && !take_retry(now)) {
    failure.error.detail.retry_note = " (not retried: too many retries in this minute)";
    failure.error.message += failure.error.detail.retry_note;
    return finish(lock, fail(std::move(failure.error)));
  }
  ++attempt_;
  std::chrono::nanoseconds delay{0};
  if (!core_->endpoints().any_untried(tried_))
    delay = std::min<std::chrono::nanoseconds>(backoff_.next(), (policy_.deadline - now) / 2);
  const auto self = shared_from_this();
  timer_ = core_->loop().at(now + delay, [self] { self->attempt(); });
}

// Once, on the same member. The next attempt asks for the token.
void Call::log_in_again() {
  logged_in_again_ = true;
  const bool renewed = core_->login()->renew(sent_at_);
  tried_ &= ~(std::uint64_t{1} << endpoint_);
  ++attempt_;
  const auto self = shared_from_this();
  timer_ = core_->loop().at(renewed ? BootClock::now() : after(kTokenSpreads), [self] { self->attempt(); });
}

bool Call::given_up_unsent() {
  if (posting_ != 0) return false;
  if (exchange_ && exchange_->cancel_unsent()) exchange_ = nullptr;
  return exchange_ == nullptr;
}

// The server was asked and did not answer (kDeadlineExceeded), or the last attempt had no chance (the last error).
Error Call::out_of_time(bool unsent) const {
  unsent = unsent && !overtaken_sent();
  Error error{.code = Code::kDeadlineExceeded,
              .message = "timed out waiting for a response",
              .endpoint = core_->endpoints().url(endpoint_)};
  const auto cause = core_->endpoints().last_error(endpoint_);
  if (unsent) {
    error = last_error_.message.empty() ? connect_timeout(*core_, endpoint_) : last_error_;
  } else if (cause && !last_error_.message.empty() && policy_.deadline - sent_at_ < kAttemptMin) {
    error = last_error_;
  }
  if (request_.effect != Effect::kNone && (uncertain_ || !unsent)) error.outcome = Outcome::kMayHaveHappened;
  return error;
}

// How long an attempt that was sent may outlast its share of the timeout. A commit takes as long through any member, so
// giving it up early would only make a slow cluster fail every attempt. The same holds for a long download.
TimePoint Call::awaited_until() const {
  if (request_.effect == Effect::kOnce) return policy_.deadline;
  if (transferring() && exchange_->responding()) return std::min(policy_.deadline, after(kHedgeAfter));
  if (!request_.method.needs_leader || policy_.attempt_max || policy_.purpose == Purpose::kRefresh) return sent_at_;
  const auto longest = std::min(core_->call_timeout(), kCommitWaitMax);
  return std::min(policy_.deadline, sent_at_ + longest + upload_time(request_));
}

void Call::on_timer(int attempt) {
  std::unique_lock lock(mutex_);
  if (over_ || attempt != attempt_) return;
  if (posting_ != 0) {
    const auto self = shared_from_this();
    timer_ = core_->loop().at(after(kTooLate), [self, attempt] { self->on_timer(attempt); });
    return;
  }
  const auto now = BootClock::now();
  if (is_login() && exchange_ && exchange_->sent()) attempt_until_ = std::max(attempt_until_, sent_at_ + kPatientMax);
  const auto self = shared_from_this();
  if (now + kBacklogCheck < std::min(policy_.deadline, sent_at_ + kBacklogWaitMax) && core_->endpoints().backlogged()) {
    timer_ = core_->loop().at(now + kBacklogCheck, [self, attempt] { self->on_timer(attempt); });
    return;
  }
  if (now < attempt_until_) {
    timer_ = core_->loop().at(attempt_until_, [self, attempt] { self->on_timer(attempt); });
    if (may_hedge()) return hedge(lock);
    if (exchange_ && !exchange_->sent()) return wait_for_connection(lock);
    return probe_member(lock);
  }
  if (now < policy_.deadline) {
    const TimePoint awaited = awaited_until();
    if (now >= awaited || given_up_unsent()) return give_up(lock, "timed out waiting for a response", false);
    attempt_until_ = awaited;
    return wait_on(attempt);
  }
  const bool unsent = given_up_unsent();
  if (exchange_ && !unsent && !exchange_->cancel()) return;  // the answer is just coming in
  exchange_ = nullptr;
  core_->connection().unanswered(endpoint_, sent_at_);
  finish(lock, fail(out_of_time(unsent)));
}

// A false alarm loses the outcome of a write that cannot be repeated, or a long upload, so these get a second probe.
// They get the time of both even if they fail at once, because a stopping member refuses connections while it completes
// its calls.
void Call::probe_member(std::unique_lock<std::mutex>& lock) {
  const auto self = shared_from_this();
  const std::size_t endpoint = endpoint_;
  const auto limit = core_->tuning().probe + probe_slack();
  const auto second_limit = 2 * core_->tuning().probe;
  const TimePoint due = after(limit + second_limit);
  const int attempt = attempt_;
  lock.unlock();
  const auto confirmed = [self, attempt, due](Probes::Finding finding) {
    if (finding != Probes::Finding::kSilent) return self->on_finding(attempt, finding);
    self->core_->loop().at(due, weak_call(self.get(), &Call::on_finding, attempt, finding));
  };
  core_->probes().ask(endpoint, limit, [self, attempt, endpoint, second_limit, confirmed](Probes::Finding finding) {
    std::unique_lock inner(self->mutex_);
    const bool costly = self->request_.effect == Effect::kOnce || self->size_allowance() >= kHedgeAfter;
    const bool with_member = costly && self->exchange_ && self->exchange_->sent();
    inner.unlock();
    if (finding != Probes::Finding::kSilent || !with_member) return self->on_finding(attempt, finding);
    self->core_->probes().ask(endpoint, second_limit, confirmed);
  });
}

// A probe would need a new connection too, so the attempt gets the probe's time instead.
void Call::wait_for_connection(std::unique_lock<std::mutex>& lock) {
  const TimePoint due = sent_at_ + core_->tuning().unresponsive();
  if (BootClock::now() >= due) return give_up(lock, "the member stopped responding", true);
  core_->loop().cancel(timer_);
  timer_ = core_->loop().at(std::min(due, attempt_until_),
                            [self = shared_from_this(), attempt = attempt_] { self->on_timer(attempt); });
}

// Without a leader a member may still answer in a moment: only what can be repeated goes to another one.
void Call::on_finding(int attempt, Probes::Finding finding) {
  std::unique_lock lock(mutex_);
  if (over_ || attempt != attempt_) return;
  if (finding == Probes::Finding::kSilent) {
    if (transferring()) return wait_on(attempt);  // the probe was queued behind this call's data
    return give_up(lock, "the member stopped responding", true);
  }
  const bool elsewhere = request_.effect != Effect::kOnce && core_->endpoints().any_untried(tried_);
  if (finding == Probes::Finding::kNoLeader && elsewhere) return give_up(lock, "the member has no leader", true);
  const TimePoint hedge_from = finding == Probes::Finding::kAnswers ? hedge_after_probe_from() : kNever;
  if (BootClock::now() >= hedge_from) return hedge(lock);
  wait_on(attempt, hedge_from);
}

void Call::give_up(std::unique_lock<std::mutex>& lock, const std::string& why, bool dead) {
  const bool continues = exchange_ && policy_.attempts_overlap && std::ssize(overtaken_) < kHedgesMax;
  const bool unsent = continues ? !exchange_->sent() : given_up_unsent();
  if (continues) overtaken_.emplace(attempt_, Overtaken{std::exchange(exchange_, nullptr), endpoint_});
  if (exchange_ && !unsent && !exchange_->cancel()) return;  // the answer is just coming in
  exchange_ = nullptr;
  core_->loop().cancel(timer_);
  // The attempt's share of a short timeout is no evidence against the member.
  const bool member_failed = dead || BootClock::now() - sent_at_ >= core_->tuning().unresponsive();
  if (!member_failed) core_->connection().unanswered(endpoint_, sent_at_);
  if (member_failed) forget_idle_connections();
  AttemptFailure failure{
      .error = {.code = Code::kUnavailable, .message = why, .endpoint = core_->endpoints().url(endpoint_)},
      .evidence = member_failed ? Evidence::kSilent : Evidence::kNone,
      .retry = dead ? Retry::kFreeElsewhere : Retry::kBudgeted,
      .may_have_happened = !unsent};
  if (unsent) {
    failure.error = connect_timeout(*core_, endpoint_);
    failure.retry = Retry::kFree;
  }
  failed(lock, std::move(failure));
}

void Call::cancel(Error why) {
  std::unique_lock lock(mutex_);
  if (over_) return;
  if (exchange_ || posting_ != 0) core_->connection().unanswered(endpoint_, sent_at_);
  const bool unsent = given_up_unsent();
  if (exchange_ && !unsent) exchange_->cancel();
  if (request_.effect != Effect::kNone && (uncertain_ || !unsent)) why.outcome = Outcome::kMayHaveHappened;
  finish(lock, fail(std::move(why)));
}

void Call::finish(std::unique_lock<std::mutex>& lock, Result<Reply> result) {
  over_ = true;
  core_->loop().cancel(timer_);
  if (exchange_) std::exchange(exchange_, nullptr)->cancel();
  for (const auto& [number, earlier] : std::exchange(overtaken_, {})) earlier.exchange->cancel();
  report_.method = request_.method.name();
  if (report_.attempts > 0) report_.endpoint = core_->endpoints().url(endpoint_);
  if (!result) report_.error = result.error();
  report_.duration = BootClock::now() - started_at_;
  const Finished done = std::move(done_);
  const std::size_t endpoint = endpoint_;
  lock.unlock();
  if (result && request_.effect != Effect::kNone)
    core_->leader_search().wrote(endpoint, decode_header(result->json).raft_term);
  done(*this, std::move(result));
}

}  // namespace conclave::inline v1::internal
