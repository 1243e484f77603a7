#include "lock/claim.h"

#include <utility>

namespace conclave::inline v1::internal {

Claim::Claim(std::shared_ptr<SessionCore> session, std::string name, HoldKind kind)
    : session_(std::move(session)), name_(std::move(name)), kind_(kind) {}

namespace {

const char* too_late(HoldKind kind) {
  switch (kind) {
    case HoldKind::kLock:
      return "timed out waiting for the lock";
    case HoldKind::kLeadership:
      return "timed out waiting to be elected";
    case HoldKind::kPermit:
      return "timed out waiting for a permit";
    case HoldKind::kPresence:
      return "timed out waiting for all barrier participants";
  }
  return "";
}

}  // namespace

bool Claim::over(const CallOptions& call, TimePoint deadline) const {
  return call.stop.stop_requested() || !session_->held() || deadline <= BootClock::now();
}

// Why a wait ended: stopped by the caller, by the loss of the session, or its time is up.
Error Claim::ended(const CallOptions& call) const {
  if (session_->core().forked()) return Core::forked_error();
  if (session_->lost().stop_requested() || !session_->held()) return session_->loss();
  if (call.stop.stop_requested()) return {.code = Code::kCancelled, .message = "stopped by the caller"};
  return {.code = Code::kDeadlineExceeded, .message = too_late(kind_)};
}

// The key that is left behind is removed in the background: nothing stays that could have happened.
Error Claim::waited(Error error, const CallOptions& call) const {
  if (error.code != Code::kCancelled && error.code != Code::kDeadlineExceeded) return error;
  return ended(call);
}

Result<std::unique_ptr<Hold>> Claim::wait(std::string value, const CallOptions& call,
                                          const std::function<void()>& queued) const {
  const TimePoint deadline = deadline_of(call, std::nullopt);
  if (over(call, deadline)) return fail(ended(call));
  const AnyStop stop{call.stop, session_->lost()};
  const auto ticket = session_->queue().enter(name_);
  auto hold = std::make_unique<Hold>(session_, name(), ticket, kind_, std::move(value));
  if (!session_->queue().wait(name_, ticket, deadline, stop.token())) return fail(ended(call));
  if (auto key = hold->enqueue(deadline, stop.token()); !key) return fail(waited(std::move(key.error()), call));
  if (queued) queued();
  if (auto turn = hold->wait_turn(deadline, stop.token()); !turn) return fail(waited(std::move(turn.error()), call));
  return hold;
}

Result<std::unique_ptr<Hold>> Claim::try_now(const CallOptions& call) const {
  const TimePoint deadline = deadline_of(call, session_->core().call_timeout());
  if (over(call, deadline)) return fail(ended(call));
  const AnyStop stop{call.stop, session_->lost()};
  const auto ticket = session_->queue().try_enter(name_);
  if (ticket == 0) return nullptr;
  auto hold = std::make_unique<Hold>(session_, name(), ticket, kind_, "");
  auto alone = hold->enqueue_if_alone(deadline, stop.token());
  if (!alone) return fail(waited(std::move(alone.error()), call));
  if (!*alone) return nullptr;
  if (!session_->held()) return fail(ended(call));
  return hold;
}

Result<std::unique_ptr<Hold>> Claim::wait_as(LockName name, const CallOptions& call, const Arrive& arrive) const {
  const TimePoint deadline = deadline_of(call, std::nullopt);
  if (over(call, deadline)) return fail(ended(call));
  const AnyStop stop{call.stop, session_->lost()};
  auto hold = std::make_unique<Hold>(session_, std::move(name), 0, kind_, "");
  if (auto turn = arrive(*hold, deadline, stop.token()); !turn) return fail(waited(std::move(turn.error()), call));
  if (!session_->held()) return fail(ended(call));
  return hold;
}

Result<std::unique_ptr<Hold>> Claim::try_as(LockName name, const CallOptions& call, const TryToArrive& arrive) const {
  const TimePoint deadline = deadline_of(call, session_->core().call_timeout());
  if (over(call, deadline)) return fail(ended(call));
  const AnyStop stop{call.stop, session_->lost()};
  auto hold = std::make_unique<Hold>(session_, std::move(name), 0, kind_, "");
  auto there = arrive(*hold, deadline, stop.token());
  if (!there) return fail(waited(std::move(there.error()), call));
  if (!*there) return nullptr;
  if (!session_->held()) return fail(ended(call));
  return hold;
}

}  // namespace conclave::inline v1::internal
