#include "election/candidate_core.h"

#include <optional>
#include <utility>

#include "client/calls/waits.h"
#include "election/leadership.h"
#include "lock/acquisition.h"
#include "runtime/blocking.h"
#include "runtime/thread.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::seconds kShortRound{1};  // what ends earlier is followed by a growing pause
}

CandidateCore::CandidateCore(std::shared_ptr<Core> core, CandidateOptions options)
    : core_(std::move(core)),
      options_(std::move(options)),
      callbacks_(core_->callback_queue("candidate for " + options_.election)),
      opener_(std::make_shared<SessionOpener>(core_, *this, SessionOpener::Options{.ttl = options_.ttl})) {}

void CandidateCore::start() {
  Lock lock(mutex_);
  thread_ = start_thread("conclave-lead", [self = shared_from_this(), stop = stop_.get_token()] { self->work(stop); });
  thread_id_ = thread_.get_id();
}

void CandidateCore::ask_to_stop(const std::string& why) {
  {
    Lock lock(mutex_);
    if (end_why_.empty()) end_why_ = why;
    if (state_ != CandidateState::kClosed && !farewell_ && thread_id_ != std::this_thread::get_id())
      farewell_ = core_->busy();
  }
  stop_.request_stop();
}

void CandidateCore::end() {
  ask_to_stop("the candidate was closed");
  join_or_detach(thread_);
  callbacks_->close();
}

Status CandidateCore::close(const CallOptions& call) {
  if (core_->forked()) return fail(Core::forked_error());
  const Limit limit(call, core_->call_timeout());
  std::shared_ptr<SessionCore> session;
  {
    Lock lock(mutex_);
    if (thread_id_ == std::this_thread::get_id())
      return fail(Code::kFailedPrecondition, "close() cannot be called from inside `lead`: it would deadlock");
  }
  ask_to_stop("the candidate was closed");
  if (!run_blocking(until([this] { return state_ == CandidateState::kClosed; }, limit)))
    return fail(call.stop.stop_requested() ? Code::kCancelled : Code::kDeadlineExceeded,
                options_.election + ": `lead` has not returned yet; it resigns when it does",
                Outcome::kMayHaveHappened);
  {
    Lock lock(mutex_);
    session = session_;
  }
  if (!session) return {};
  auto revoked = run_blocking(session->revoke(limit));
  if (!revoked) revoked.error().outcome = Outcome::kMayHaveHappened;  // it is being revoked anyway
  return revoked;
}

CandidateState CandidateCore::state() const {
  if (core_->forked()) return CandidateState::kClosed;
  Lock lock(mutex_);
  if (state_ == CandidateState::kLeading && !ownership_->held()) return CandidateState::kJoining;
  return state_;
}

Task<Status> CandidateCore::until(std::function<bool()> ready, Limit limit) {
  const auto locked = [this, ready = std::move(ready)] {
    const Lock lock(mutex_);
    return ready();
  };
  return wait_until(*core_, changed_, locked, std::move(limit));
}

Task<Status> CandidateCore::wait_ready(Limit limit) {
  const auto decided = [this] { return state_ != CandidateState::kJoining; };
  const Status waited = co_await until(decided, limit);
  const Lock lock(mutex_);
  if (state_ == CandidateState::kClosed) co_return fail(Code::kFailedPrecondition, end_why_);
  if (waited) co_return Status();
  co_return fail(explain_timeout(
      waited.error(), options_.election + ": not in the queue yet" + (why_.empty() ? std::string() : ": " + why_)));
}

void CandidateCore::set_state(Lock&, CandidateState state, const std::string& why) {
  why_ = why;
  if (state_ == state) return;
  state_ = state;
  if (options_.on_state) callbacks_->post([tell = options_.on_state, state, why] { tell(state, why); });
  changed_.notify();
}

// What keeps it out of the queue. The same thing again is not logged again.
void CandidateCore::trouble(const std::string& why, const std::stop_token& stop) {
  if (stop.stop_requested()) return;
  Lock lock(mutex_);
  if (why_ != why) core_->log(LogLevel::kWarning, "election " + options_.election + ": " + why);
  set_state(lock, CandidateState::kJoining, why);
}

void CandidateCore::work(const std::stop_token& stop) {
  Backoff backoff;
  while (!stop.stop_requested()) {
    const TimePoint start = BootClock::now();
    stand(stop);
    if (BootClock::now() - start >= kShortRound) backoff.reset();
    if (!run_blocking(pause_for(*core_, backoff.next(), Limit(kNever, stop)))) break;
  }
  leave();
}

// One round, as far as it gets.
void CandidateCore::stand(const std::stop_token& stop) {
  if (!wait_for_session(stop)) return;
  const LockSpec spec{.name = options_.election, .kind = HoldKind::kLeadership, .value = options_.value};
  const auto queued = [this] {
    Lock lock(mutex_);
    set_state(lock, CandidateState::kWaiting, "in the queue");
  };
  auto hold = run_blocking(acquire_hold(session_, spec, Limit(kNever, stop), queued));
  if (!hold) return trouble(to_string(hold.error()), stop);
  lead(std::move(*hold), stop);
}

bool CandidateCore::wait_for_session(const std::stop_token& stop) {
  if (session_ && session_->held()) return true;
  if (session_) session_->lose("no keepalive was acknowledged within its TTL", true);
  Lock lock(mutex_);
  session_ = nullptr;
  opener_->open();
  lock.unlock();
  return run_blocking(until([this] { return session_ != nullptr; }, Limit(kNever, stop))).has_value();
}

void CandidateCore::on_session(std::shared_ptr<SessionCore> session) {
  const Lock lock(mutex_);
  session_ = std::move(session);
  changed_.notify();
}

void CandidateCore::on_grant_failed(const Error& error) { trouble(to_string(error), stop_.get_token()); }

// `lead`, and the end of the term: the key is removed in the background, and the next campaign waits for that.
void CandidateCore::lead(std::unique_ptr<Hold> hold, const std::stop_token& stop) {
  Holds holds;
  holds.push_back(std::move(hold));
  auto mine = Access::make<Leadership>(nullptr, nullptr, std::move(holds));
  const auto ownership = Access::impl(mine).held->ownership();
  {
    Lock lock(mutex_);
    ownership_ = ownership;
    set_state(lock, CandidateState::kLeading, "elected, token " + std::to_string(number(mine.token())));
  }
  std::optional<std::string> thrown;
  try {
    const AnyStop either{stop, ownership->lost()};
    const ApplicationSignals signals;
    options_.lead(mine, either.token());
  } catch (const std::exception& e) {
    thrown = std::string("`lead` threw: ") + e.what();
  } catch (...) {
    thrown = "`lead` threw";
  }
  std::string why = thrown.value_or("`lead` returned");
  if (thrown) core_->log_exactly(LogLevel::kWarning, "election " + options_.election + ": " + why);
  if (stop.stop_requested()) return;
  if (ownership->lost().stop_requested() || !session_->held()) why = "leadership was lost: " + ownership->why();
  Lock lock(mutex_);
  set_state(lock, CandidateState::kJoining, why);
}

void CandidateCore::leave() {
  opener_->end();
  if (session_) session_->lose("the candidate was closed", true, LogLevel::kInfo);
  std::shared_ptr<void> farewell;  // after the mutex is free
  Lock lock(mutex_);
  set_state(lock, CandidateState::kClosed, end_why_);
  farewell = std::move(farewell_);
}

}  // namespace conclave::inline v1::internal
