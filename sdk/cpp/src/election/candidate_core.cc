#include "election/candidate_core.h"

#include <optional>
#include <utility>

#include "lock/claim.h"
#include "runtime/thread.h"
#include "runtime/wait_for_stop.h"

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
  const TimePoint deadline = deadline_of(call, core_->call_timeout());
  std::shared_ptr<SessionCore> session;
  {
    Lock lock(mutex_);
    if (thread_id_ == std::this_thread::get_id())
      return fail(Code::kFailedPrecondition, "close() cannot be called from inside `lead`: it would deadlock");
  }
  ask_to_stop("the candidate was closed");
  {
    Lock lock(mutex_);
    if (!wait_until(wake_, lock, deadline, call.stop, [this] { return state_ == CandidateState::kClosed; }))
      return fail(call.stop.stop_requested() ? Code::kCancelled : Code::kDeadlineExceeded,
                  options_.election + ": `lead` has not returned yet; it resigns when it does",
                  Outcome::kMayHaveHappened);
    session = session_;
  }
  if (!session) return {};
  auto revoked = session->revoke(rest_of(deadline, call.stop));
  if (!revoked) revoked.error().outcome = Outcome::kMayHaveHappened;  // it is being revoked anyway
  return revoked;
}

CandidateState CandidateCore::state() const {
  if (core_->forked()) return CandidateState::kClosed;
  Lock lock(mutex_);
  if (state_ == CandidateState::kLeading && !ownership_->held()) return CandidateState::kJoining;
  return state_;
}

Status CandidateCore::wait_ready(const CallOptions& call) {
  if (core_->forked()) return fail(Core::forked_error());
  Lock lock(mutex_);
  const bool ready = wait_until(wake_, lock, deadline_of(call, std::nullopt), call.stop,
                                [this] { return state_ != CandidateState::kJoining; });
  if (ready && state_ != CandidateState::kClosed) return {};
  if (ready) return fail(Code::kFailedPrecondition, end_why_);
  if (call.stop.stop_requested()) return fail(Code::kCancelled, "stopped by the caller");
  return fail(Code::kDeadlineExceeded,
              options_.election + ": not in the queue yet" + (why_.empty() ? std::string() : ": " + why_));
}

void CandidateCore::set_state(Lock&, CandidateState state, const std::string& why) {
  why_ = why;
  if (state_ == state) return;
  state_ = state;
  if (options_.on_state) callbacks_->post([tell = options_.on_state, state, why] { tell(state, why); });
  wake_.notify_all();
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
    pause_until(after(backoff.next()), stop);
  }
  leave();
}

// One round, as far as it gets.
void CandidateCore::stand(const std::stop_token& stop) {
  if (!wait_for_session(stop)) return;
  const LockSpec spec{.name = options_.election, .kind = HoldKind::kLeadership, .value = options_.value};
  auto hold = acquire_hold(session_, spec, kNever, stop, [this] {
    Lock lock(mutex_);
    set_state(lock, CandidateState::kWaiting, "in the queue");
  });
  if (!hold) return trouble(to_string(hold.error()), stop);
  lead(std::move(*hold), stop);
}

bool CandidateCore::wait_for_session(const std::stop_token& stop) {
  if (session_ && session_->held()) return true;
  if (session_) session_->lose("no keepalive was acknowledged within its TTL", true);
  Lock lock(mutex_);
  session_ = nullptr;
  opener_->open();
  return wait_until(wake_, lock, kNever, stop, [this] { return session_ != nullptr; });
}

void CandidateCore::on_session(std::shared_ptr<SessionCore> session) {
  const Lock lock(mutex_);
  session_ = std::move(session);
  wake_.notify_all();
}

void CandidateCore::on_grant_failed(const Error& error) { trouble(to_string(error), stop_.get_token()); }

// `lead`, and the end of the term: the key is removed in the background, and the next campaign waits for that.
void CandidateCore::lead(std::unique_ptr<Hold> hold, const std::stop_token& stop) {
  Leadership mine = Access::leadership(nullptr, std::move(hold));
  const auto ownership = Access::ownership(mine);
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
  if (thrown) core_->log(LogLevel::kWarning, "election " + options_.election + ": " + why);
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
