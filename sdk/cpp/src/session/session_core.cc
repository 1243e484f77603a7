#include "session/session_core.h"

#include <algorithm>
#include <utility>

#include "client/calls/waits.h"
#include "codec/codec.h"
#include "runtime/invariant.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::seconds kTtlMin{1};
constexpr std::chrono::seconds kTtlMax{86400};
constexpr const char* kSilent = "no keepalive was acknowledged within its TTL";
constexpr std::chrono::milliseconds kToldWithin{100};  // more only if somebody's stop callback takes that long
// A session ends this much before its lease can: so that its owner, who is told on another thread, knows in time.
constexpr std::chrono::milliseconds kToldEarly{20};
constexpr std::chrono::milliseconds kAfterRefusedLogin{100};  // short, because Login has its own back-off

}  // namespace

Status check_ttl(std::chrono::seconds ttl) {
  if (ttl >= kTtlMin && ttl <= kTtlMax) return {};
  return fail(Code::kInvalidArgument, "ttl: must be 1 s to " + std::to_string(kTtlMax.count()) + " s");
}

SessionCore::SessionCore(std::shared_ptr<Core> core, const GrantedLease& granted, int keepalives_per_ttl,
                         Listener listener)
    : core_(std::move(core)),
      lease_(granted.lease.id),
      ttl_(granted.lease.ttl),
      keepalives_per_ttl_(keepalives_per_ttl),
      epoch_(core_->history().epoch()),
      listener_(std::move(listener)),
      acknowledged_(granted.sent_at),
      deadline_(granted.sent_at + ttl_ - kToldEarly) {}

bool SessionCore::held() const {
  if (core_->forked()) return false;
  std::scoped_lock lock(mutex_);
  return state_ != SessionState::kLost && BootClock::now() < deadline_;
}

std::chrono::milliseconds SessionCore::remaining() const {
  if (core_->forked()) return {};
  std::scoped_lock lock(mutex_);
  const TimePoint now = BootClock::now();
  if (state_ == SessionState::kLost || now >= deadline_) return {};
  return std::chrono::floor<std::chrono::milliseconds>(deadline_ - now);
}

SessionState SessionCore::state() const {
  if (core_->forked()) return SessionState::kLost;
  std::scoped_lock lock(mutex_);
  if (BootClock::now() >= deadline_) return SessionState::kLost;
  return state_;
}

std::string SessionCore::why() const {
  std::scoped_lock lock(mutex_);
  return why_.empty() ? explained(kSilent) : why_;
}

bool SessionCore::closed() const {
  std::scoped_lock lock(mutex_);
  return closed_;
}

std::string SessionCore::explained(const std::string& why) const {
  return why == kSilent && !refusal_.empty() ? why + ": " + refusal_ : why;
}

Task<Error> SessionCore::loss() {
  lose(kSilent, true);
  (void)co_await wait_for(*core_, lost(), Limit(after(kToldWithin)));
  co_return loss_error();
}

Error SessionCore::loss_error() const { return {.code = Code::kAborted, .message = "the session is lost: " + why()}; }

void SessionCore::start() {
  core_->history().listen(weak_from_this(), epoch_);
  std::scoped_lock lock(mutex_);
  keep_alive_at(acknowledged_ + BootClock::duration(ttl_) / keepalives_per_ttl_);
  arm();
}

// Wakes when the session becomes suspect, and when it is lost.
void SessionCore::arm() {
  if (state_ == SessionState::kLost) return;
  core_->loop().cancel(check_timer_);
  const TimePoint suspect = acknowledged_ + BootClock::duration(ttl_) * 2 / 3;
  const TimePoint when = state_ == SessionState::kLive && !orphaned_ ? suspect : deadline_;
  check_timer_ = core_->loop().at(when, weak_call(this, &SessionCore::on_timer));
}

void SessionCore::on_timer() {
  std::unique_lock lock(mutex_);
  if (state_ == SessionState::kLost) return;
  if (BootClock::now() >= deadline_) {
    lock.unlock();
    return lose(kSilent, true);
  }
  if (state_ == SessionState::kLive && !orphaned_) {
    state_ = SessionState::kSuspect;
    tell(state_, "no keepalive was acknowledged for two thirds of the TTL");
  }
  arm();
}

void SessionCore::keep_alive_at(TimePoint when) {
  if (state_ == SessionState::kLost || orphaned_) return;
  core_->loop().cancel(keep_timer_);
  keep_timer_ = core_->loop().at(when, weak_call(this, &SessionCore::keep_alive));
}

void SessionCore::keep_alive() {
  TimePoint deadline;
  {
    std::scoped_lock lock(mutex_);
    if (state_ == SessionState::kLost || orphaned_ || asking_) return;
    asking_ = true;
    deadline = deadline_;
  }
  const auto pace = std::chrono::milliseconds(ttl_) * kKeepalivesPerTtl / keepalives_per_ttl_;
  auto call = core_->start(lease_request(method::kLeaseKeepAlive, lease_),
                           paced_for_ttl(Purpose::kRecipe, pace, deadline), weak_call(this, &SessionCore::on_answer));
  std::scoped_lock lock(mutex_);
  if (asking_) call_ = std::move(call);
}

void SessionCore::on_answer(Result<Reply> reply) {
  std::unique_lock lock(mutex_);
  CONCLAVE_INVARIANT(asking_);
  asking_ = false;
  call_ = nullptr;
  if (state_ == SessionState::kLost || orphaned_) return;
  const auto now = BootClock::now();
  if (!reply) {
    const bool gone = reply.error().code == Code::kNotFound;
    const bool refused = usual_outcome(reply.error().code) == Outcome::kNeverWorks;
    if (refused && std::exchange(refusal_, reply.error().message) != reply.error().message)
      core_->log(LogLevel::kWarning, "session " + lease_name(lease_) + ": keepalive refused: " + refusal_);
    if (reply.error().detail.cause == ErrorCause::kLoginFailed) return keep_alive_at(now + kAfterRefusedLogin);
    if (!gone) return keep_alive_at(now + BootClock::duration(ttl_) / 6);
    lock.unlock();
    return lose("server error: " + reply.error().message, false);
  }
  if (core_->history().epoch() != epoch_) return;  // on_reset() is on its way
  const std::int64_t ttl = reply->json["result"]["TTL"].integer();
  // An answer that comes after the deadline changes nothing: whoever asked held() was told that it is over.
  if (ttl <= 0 || now >= deadline_) {
    lock.unlock();
    if (ttl <= 0) return lose("the server reports that the lease is gone", false);
    return lose(kSilent, true);
  }
  refusal_.clear();
  CONCLAVE_INVARIANT(reply->sent_at <= now);
  acknowledged_ = std::max(acknowledged_, reply->sent_at);
  deadline_ = std::max(deadline_, reply->sent_at + std::chrono::seconds(ttl) - kToldEarly);
  CONCLAVE_INVARIANT(deadline_ < acknowledged_ + std::max(ttl_, std::chrono::seconds(ttl)));
  if (state_ == SessionState::kSuspect) {
    state_ = SessionState::kLive;
    tell(state_, "keepalives are acknowledged again");
  }
  keep_alive_at(reply->sent_at + BootClock::duration(ttl_) / keepalives_per_ttl_);
  arm();
}

void SessionCore::on_reset(const Reset& reset) {
  if (reset.epoch > epoch_) lose(reset.why, true);
}

void SessionCore::check_now() {
  std::scoped_lock lock(mutex_);
  keep_alive_at(BootClock::now());
}

void SessionCore::tell(SessionState state, const std::string& why) {
  CONCLAVE_INVARIANT(state == state_ && (state == SessionState::kLost) == !why_.empty());
  if (state != SessionState::kLost)
    core_->log(state == SessionState::kLive ? LogLevel::kInfo : LogLevel::kWarning,
               "session " + lease_name(lease_) + ": " + why);
  if (listener_) listener_(state, why);
}

void SessionCore::lose(const std::string& why, bool revoke, LogLevel level) {
  std::shared_ptr<PendingCall> call;
  std::string reason;
  {
    std::scoped_lock lock(mutex_);
    if (state_ == SessionState::kLost) return;
    state_ = SessionState::kLost;
    closed_ = level == LogLevel::kInfo;
    why_ = reason = explained(why);
    revoke = revoke && !orphaned_ && !keep_lease_;
    call = std::move(call_);
    core_->loop().cancel(check_timer_);
    core_->loop().cancel(keep_timer_);
    tell(state_, reason);
  }
  core_->firing().fire(lost_for_application_);
  core_->firing().fire(lost_);
  if (level != LogLevel::kInfo) core_->metrics().session_lost();
  if (call) call->cancel({.code = Code::kCancelled, .message = "the session is lost"});
  core_->log(level, "session " + lease_name(lease_) + " ended: " + reason);
  if (revoke) revoke_in_background();
}

void SessionCore::keep_lease_when_lost() {
  std::scoped_lock lock(mutex_);
  keep_lease_ = true;
}

void SessionCore::orphan() {
  std::shared_ptr<PendingCall> call;
  {
    std::scoped_lock lock(mutex_);
    if (state_ == SessionState::kLost) return;
    orphaned_ = true;
    call = std::move(call_);
    core_->loop().cancel(keep_timer_);
    core_->loop().cancel(check_timer_);
    // The timer keeps the session alive from now on, so that lost() fires even if the object is gone.
    check_timer_ = core_->loop().at(deadline_, [self = shared_from_this()] { self->on_timer(); });
  }
  if (call) call->cancel({.code = Code::kCancelled, .message = "the session is left to expire"});
}

void SessionCore::revoke_in_background() {
  revoke_lease_in_background(*core_, lease_, ttl_, core_->releases().begin(std::nullopt));
}

namespace {

// Until it is confirmed, a closing client waits for it. It continues in the background if its task fails or never runs.
struct Revocation {
  explicit Revocation(std::shared_ptr<SessionCore> of) : session(std::move(of)), busy(session->core().busy()) {}
  ~Revocation() {
    if (!confirmed) session->revoke_in_background();
  }
  Revocation(const Revocation&) = delete;
  Revocation& operator=(const Revocation&) = delete;

  const std::shared_ptr<SessionCore> session;
  const std::shared_ptr<void> busy;
  bool confirmed = false;
};

Task<Status> send_revocation(std::unique_ptr<Revocation> revocation, Limit limit) {
  SessionCore& session = *revocation->session;
  auto request = lease_request(method::kLeaseRevoke, session.lease());
  auto reply = co_await send_request(session.core(), std::move(request), Purpose::kApplication, limit);
  revocation->confirmed = reply || reply.error().code == Code::kNotFound;
  co_return revocation->confirmed ? Status() : fail(std::move(reply.error()));
}

}  // namespace

Task<Status> SessionCore::revoke(Limit limit) {
  return send_revocation(std::make_unique<Revocation>(shared_from_this()), std::move(limit));
}

}  // namespace conclave::inline v1::internal
