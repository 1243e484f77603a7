#include "session/session_source.h"

#include <utility>

#include "codec/codec.h"
#include "runtime/wait_for_stop.h"
#include "session/lease_requests.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::seconds kStableSession{1};  // a session lost sooner does not reset the backoff
}

Result<std::shared_ptr<SessionSource>> SessionSource::open(const std::shared_ptr<Core>& core, SessionOptions options) {
  auto granted = request_grant(*core, options.ttl, deadline_of(options.call, core->call_timeout()), options.call.stop);
  if (!granted) return fail(std::move(granted.error()));
  auto source = std::make_shared<SessionSource>(core, std::move(options));
  source->first_ = std::make_shared<SessionCore>(core, *granted, source->listener());
  {
    const MutexGuard lock(source->mutex_);
    source->current_ = source->first_;
  }
  source->first_->start();
  return source;
}

SessionSource::SessionSource(std::shared_ptr<Core> core, SessionOptions options)
    : core_(std::move(core)),
      options_(std::move(options)),
      callbacks_(core_->callback_queue("session")),
      reopens_(options_.reopen) {}

SessionSource::Current SessionSource::current() const {
  if (!options_.reopen || core_->forked()) return {.session = first_};
  const MutexGuard lock(mutex_);
  return {.session = current_, .reopens = reopens_, .replaced = replaced_.get_token()};
}

Result<std::shared_ptr<SessionCore>> SessionSource::wait_live(TimePoint deadline, const std::stop_token& stop) const {
  if (core_->forked()) return fail(Core::forked_error());
  while (true) {
    Current now = current();
    if (now.session->held()) return std::move(now.session);
    if (!now.reopens) return fail(now.session->loss());
    wait_for_stop(AnyStop{stop, now.replaced}.token(), deadline);
    if (stop.stop_requested()) return fail(Code::kCancelled, "stopped by the caller");
    if (!now.replaced.stop_requested())
      return fail(Code::kDeadlineExceeded,
                  "timed out waiting for the session to reopen; it was lost: " + now.session->why());
  }
}

std::shared_ptr<SessionCore> SessionSource::stop_reopening() {
  std::stop_source replaced;
  std::shared_ptr<SessionCore> last;
  {
    const MutexGuard lock(mutex_);
    reopens_ = false;
    replaced = replaced_;
    last = current_;
  }
  replaced.request_stop();
  return last;
}

SessionCore::Listener SessionSource::listener() {
  return [weak = weak_from_this()](SessionState state, const std::string& why) {
    const auto self = weak.lock();
    if (!self) return;
    self->report(state, why);
    if (state == SessionState::kLost && self->options_.reopen) self->core_->loop().post([self] { self->on_lost(); });
  };
}

void SessionSource::report(SessionState state, const std::string& why) {
  if (options_.on_state)
    callbacks_->post([self = shared_from_this(), state, why] { self->options_.on_state(state, why); });
}

void SessionSource::on_lost() {
  const TimePoint now = BootClock::now();
  if (now - std::exchange(changed_at_, now) >= kStableSession) backoff_.reset();
  failure_logged_ = false;
  grant_later();
}

void SessionSource::grant_later() {
  core_->loop().at(after(backoff_.next()), [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->grant();
  });
}

// Each try uses a new ID. A lease whose response was lost has no keys and expires by itself.
void SessionSource::grant() {
  if (!current().reopens || core_->closed()) return;
  const LeaseId lease = random_lease_id();
  Request request = lease_request(path::kLeaseGrant, lease, options_.ttl, after(core_->call_timeout()));
  request.body = grant_body(lease, options_.ttl).dump();
  core_->start(std::move(request), [self = shared_from_this(), lease](const Result<Reply>& reply) {
    Result<GrantedLease> granted = fail(reply ? Error{.message = "the server granted no TTL"} : reply.error());
    const std::chrono::seconds ttl(reply ? reply->json["TTL"].integer() : 0);
    if (ttl.count() > 0) granted = GrantedLease{{lease, ttl}, reply->sent_at};
    self->core_->loop().post([self, granted] { self->on_grant(granted); });
  });
}

void SessionSource::on_grant(const Result<GrantedLease>& granted) {
  const Current lost = current();
  const std::string name = "session " + lease_name(lost.session->lease());
  if (!granted) {
    if (!lost.reopens) return;
    if (!std::exchange(failure_logged_, true))
      core_->log(LogLevel::kWarning, name + " cannot be reopened yet, retrying: " + to_string(granted.error()));
    return grant_later();
  }
  const auto session = std::make_shared<SessionCore>(core_, *granted, listener());
  const TimePoint now = BootClock::now();
  const auto outage = std::chrono::duration_cast<std::chrono::milliseconds>(now - std::exchange(changed_at_, now));
  const std::string why =
      "reopened with lease " + lease_name(session->lease()) + " after " + std::to_string(outage.count()) + " ms";
  std::stop_source replaced;
  bool wanted = false;
  {
    const MutexGuard lock(mutex_);
    wanted = reopens_;
    if (wanted) {
      current_ = session;
      std::swap(replaced, replaced_);
      report(SessionState::kLive, why);  // under the mutex, so that it precedes the kLost of a concurrent close()
    }
  }
  if (!wanted) return revoke_lease_in_background(*core_, session->lease(), session->ttl());
  core_->log(LogLevel::kInfo, name + " " + why);
  session->start();
  replaced.request_stop();
}

}  // namespace conclave::inline v1::internal
