#include "lock/lock_spec.h"

#include <algorithm>

#include "lock/contenders.h"

namespace conclave::inline v1::internal {

namespace {

// More waiting keys add work to each release; fewer slow down a burst of permits that need no waiting.
constexpr int kWaitingKeysUsual = 16;
constexpr int kWaitingKeysMax = 64;

// A writer waits for all older keys, a reader for older writers only.
LockName keys_for(const LockSpec& spec, SessionCore& session) {
  switch (spec.kind) {
    case HoldKind::kWriteLock:
      return {spec.name, "/", "/write/", session};
    case HoldKind::kReadLock:
      return {spec.name, "/write/", "/read/", session};
    case HoldKind::kPermit:
      return {spec.name, "/holders/", "/holders/", session};
    case HoldKind::kPresence:
      return {spec.name, "/waiters/", "/waiters/", session};
    case HoldKind::kClaim: {
      LockName keys(claims_prefix(spec.name), "", "", session);
      keys.name = spec.name;
      return keys;
    }
    default:
      return {spec.name, session.lease()};
  }
}

const char* waiting_for(HoldKind kind) {
  switch (kind) {
    case HoldKind::kLeadership:
      return "to be elected in ";
    case HoldKind::kPermit:
      return "for a permit of ";
    case HoldKind::kPresence:
      return "for all barrier participants of ";
    case HoldKind::kClaim:
      return "for an item of ";
    default:
      return "for the lock ";
  }
}

}  // namespace

Status LockSpec::check() const {
  if (limit >= 1) return {};
  return fail(Code::kInvalidArgument, name + ": the semaphore limit must be at least 1");
}

std::string LockSpec::queue() const { return name + (kind == HoldKind::kPermit ? "/holders/" : "/"); }

std::size_t LockSpec::waiting_keys_max() const {
  return static_cast<std::size_t>(std::clamp(limit, kWaitingKeysUsual, kWaitingKeysMax));
}

std::unique_ptr<Hold> LockSpec::make_hold(const std::shared_ptr<SessionCore>& session, Turn turn) const {
  return std::make_unique<Hold>(session, keys_for(*this, *session), std::move(turn), kind, limit,
                                names_owner(kind) ? this_process_as_owner() : value);
}

std::string LockSpec::subject() const { return waiting_for(kind) + quote_name(name); }

Error LockSpec::timeout(const std::string& detail) const {
  return {.code = Code::kDeadlineExceeded,
          .message = "timed out waiting " + subject() + (detail.empty() ? "" : ": " + detail)};
}

}  // namespace conclave::inline v1::internal
