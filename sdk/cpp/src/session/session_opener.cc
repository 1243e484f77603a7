#include "session/session_opener.h"

#include <utility>

#include "client/calls/waits.h"

namespace conclave::inline v1::internal {

SessionOpener::SessionOpener(std::shared_ptr<Core> core, SessionOwner& owner, Options options)
    : core_(std::move(core)), options_(std::move(options)), owner_(&owner) {}

void SessionOpener::open(std::chrono::milliseconds delay) { core_->spawn(owning(shared_from_this(), run(delay))); }

void SessionOpener::end() {
  const MutexGuard lock(mutex_);
  owner_ = nullptr;
  stop_.request_stop();
}

std::shared_ptr<SessionCore> SessionOpener::make_session(const GrantedLease& granted) {
  const auto listener = [self = shared_from_this(), lease = granted.lease.id](SessionState state, const auto& why) {
    if (self->options_.on_state) self->options_.on_state(state, why);
    if (state == SessionState::kLost) self->core_->loop().post([self, lease] { self->on_lost(lease); });
  };
  return std::make_shared<SessionCore>(core_, granted, options_.keepalives_per_ttl, listener);
}

void SessionOpener::on_lost(LeaseId lease) {
  const MutexGuard lock(mutex_);
  if (owner_ != nullptr) owner_->on_session_lost(lease);
}

Task<void> SessionOpener::run(std::chrono::milliseconds delay) {
  const Limit until_end(kNever, stop_.get_token());
  Status paused = co_await pause_for(*core_, delay, until_end);
  if (std::exchange(running_, true)) co_return;
  Backoff backoff;
  Backoff refused_backoff = options_.refused_backoff;
  while (paused && is_needed()) {
    // An urgent request is not canceled, because its lease would then be left to expire.
    const Limit limit(after(core_->call_timeout()),
                      options_.urgency == Urgency::kUrgent ? std::stop_token() : until_end.stop);
    auto busy = core_->busy();  // a closing client waits for the revocation of a lease that is no longer needed
    const auto granted = co_await request_grant(*core_, options_.ttl, limit, options_.urgency);
    report(granted);
    busy = nullptr;
    if (granted) break;
    const bool refused = usual_outcome(granted.error().code) == Outcome::kNeverWorks;
    const std::chrono::milliseconds pause = (refused ? refused_backoff : backoff).next();
    paused = co_await pause_for(*core_, pause, until_end);
  }
  running_ = false;
}

bool SessionOpener::is_needed() {
  const MutexGuard lock(mutex_);
  return owner_ != nullptr && !core_->closed() && owner_->needs_session();
}

void SessionOpener::report(const Result<GrantedLease>& granted) {
  const MutexGuard lock(mutex_);
  if (owner_ == nullptr) {
    if (granted) revoke_lease_in_background(*core_, granted->lease.id, options_.ttl);
    return;
  }
  if (!granted) return owner_->on_grant_failed(granted.error());
  const auto session = make_session(*granted);
  owner_->on_session(session);
  session->start();
}

}  // namespace conclave::inline v1::internal
