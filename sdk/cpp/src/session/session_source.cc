#include "session/session_source.h"

#include <utility>

#include "client/calls/waits.h"
#include "runtime/weak_call.h"
#include "session/lease_requests.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::seconds kStableSession{1};  // a session lost sooner does not reset the backoff
}

std::shared_ptr<SessionSource> SessionSource::start(const std::shared_ptr<Core>& core, SessionOptions options,
                                                    const GrantedLease& granted) {
  auto source = std::make_shared<SessionSource>(core, std::move(options));
  SessionOpener::Options opening{.ttl = source->options_.ttl, .urgency = Urgency::kUrgent};
  opening.keepalives_per_ttl = source->options_.keepalives_per_ttl;
  opening.on_state = weak_call(source.get(), &SessionSource::report);
  source->opener_ = std::make_shared<SessionOpener>(core, *source, std::move(opening));
  source->first_ = source->opener_->make_session(granted);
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

Task<Result<std::shared_ptr<SessionCore>>> SessionSource::wait_live(Limit limit) const {
  while (true) {
    const Current now = current();
    if (now.session->held()) co_return now.session;
    if (!now.reopens) {
      Error loss = co_await now.session->loss();
      co_return fail(std::move(loss));
    }
    Status waited = co_await wait_for(*core_, now.replaced, limit);
    if (!waited)
      co_return fail(
          explain_timeout(std::move(waited.error()),
                          "timed out waiting for the session to reopen; it was lost: " + now.session->why()));
  }
}

std::shared_ptr<SessionCore> SessionSource::stop_reopening() {
  opener_->end();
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

void SessionSource::report(SessionState state, const std::string& why) {
  if (options_.on_state)
    callbacks_->post([self = shared_from_this(), state, why] { self->options_.on_state(state, why); });
}

void SessionSource::on_session_lost(LeaseId /*lease*/) {
  if (!options_.reopen) return;
  const TimePoint now = BootClock::now();
  if (now - std::exchange(changed_at_, now) >= kStableSession) backoff_.reset();
  failure_logged_ = false;
  opener_->open(backoff_.next());
}

void SessionSource::on_grant_failed(const Error& error) {
  if (std::exchange(failure_logged_, true)) return;
  core_->log(LogLevel::kWarning, "session " + lease_name(current().session->lease()) +
                                     " cannot be reopened yet, retrying: " + to_string(error));
}

void SessionSource::on_session(std::shared_ptr<SessionCore> session) {
  const TimePoint now = BootClock::now();
  const auto outage = std::chrono::duration_cast<std::chrono::milliseconds>(now - std::exchange(changed_at_, now));
  const std::string why =
      "reopened with lease " + lease_name(session->lease()) + " after " + std::to_string(outage.count()) + " ms";
  const MutexGuard lock(mutex_);
  core_->log(LogLevel::kInfo, "session " + lease_name(current_->lease()) + " " + why);
  current_.swap(session);
  report(SessionState::kLive, why);
  // Stop callbacks must run without the mutexes of this object and the opener.
  core_->loop().post([replaced = std::exchange(replaced_, {})]() mutable { replaced.request_stop(); });
}

}  // namespace conclave::inline v1::internal
