#include "session/session_opener.h"

#include <utility>

namespace conclave::inline v1::internal {

SessionOpener::SessionOpener(std::shared_ptr<Core> core, SessionOwner& owner, Options options)
    : core_(std::move(core)), options_(std::move(options)), owner_(&owner) {}

void SessionOpener::open(std::chrono::milliseconds delay) { attempt_after(delay, false); }

void SessionOpener::end() {
  const MutexGuard lock(mutex_);
  owner_ = nullptr;
  if (const auto call = call_.lock(); call && !options_.urgent) call->cancel(Code::kCancelled, "stopped by the caller");
}

std::shared_ptr<SessionCore> SessionOpener::make_session(const GrantedLease& granted) {
  const auto listener = [self = shared_from_this(), lease = granted.lease.id](SessionState state, const auto& why) {
    if (self->options_.on_state) self->options_.on_state(state, why);
    if (state == SessionState::kLost) self->core_->loop().post([self, lease] { self->on_lost(lease); });
  };
  return std::make_shared<SessionCore>(core_, granted, listener);
}

void SessionOpener::on_lost(LeaseId lease) {
  const MutexGuard lock(mutex_);
  if (owner_ != nullptr) owner_->on_session_lost(lease);
}

void SessionOpener::attempt_after(std::chrono::milliseconds delay, bool retry) {
  core_->loop().at(after(delay), [self = shared_from_this(), retry] { self->attempt(retry); });
}

void SessionOpener::attempt(bool retry) {
  const MutexGuard lock(mutex_);
  if (running_ && !retry) return;
  running_ = owner_ != nullptr && !core_->closed() && owner_->needs_session();
  if (running_) send(random_lease_id(), false);
}

void SessionOpener::send(LeaseId lease, bool confirming) {
  Request request = grant_request(lease, options_.ttl, after(core_->call_timeout()), confirming);
  if (options_.urgent) request = paced_for_ttl(std::move(request), options_.ttl);
  call_ = core_->start(std::move(request), [self = shared_from_this(), lease, confirming](const Result<Reply>& reply) {
    // `busy` makes a closing client wait for the revocation of a lease that is no longer needed.
    self->core_->loop().post(
        [self, lease, confirming, reply, busy = self->core_->busy()] { self->on_reply(lease, confirming, reply); });
  });
}

void SessionOpener::on_reply(LeaseId lease, bool confirming, const Result<Reply>& reply) {
  const MutexGuard lock(mutex_);
  if (owner_ != nullptr && !confirming && grant_needs_confirming(reply)) return send(lease, true);
  const auto granted = decode_grant(lease, reply, confirming);
  const bool orphaned = granted ? owner_ == nullptr : !options_.urgent && (confirming || may_have_granted(reply));
  if (orphaned) revoke_lease_in_background(*core_, lease, options_.ttl);
  if (owner_ == nullptr) return;
  if (!granted) {
    owner_->on_grant_failed(granted.error());
    const bool refused = usual_outcome(granted.error().code) == Outcome::kNeverWorks;
    return attempt_after((refused ? refused_backoff_ : backoff_).next(), true);
  }
  running_ = false;
  backoff_.reset();
  refused_backoff_.reset();
  const auto session = make_session(*granted);
  owner_->on_session(session);
  session->start();
}

}  // namespace conclave::inline v1::internal
