#include "lock/lock_spec.h"

#include "lock/contenders.h"

namespace conclave::inline v1::internal {

namespace {

// A writer waits for all older keys, a reader for older writers only.
LockName keys_for(const LockSpec& spec, LeaseId lease) {
  switch (spec.kind) {
    case HoldKind::kWriteLock:
      return {spec.name, "/", "/write/", lease};
    case HoldKind::kReadLock:
      return {spec.name, "/write/", "/read/", lease};
    case HoldKind::kPermit:
      return {spec.name, "/holders/", "/holders/", lease};
    case HoldKind::kPresence:
      return {spec.name, "/waiters/", "/waiters/", lease};
    default:
      return {spec.name, lease};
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

std::unique_ptr<Hold> LockSpec::make_hold(const std::shared_ptr<SessionCore>& session,
                                          LocalQueue::Ticket ticket) const {
  return std::make_unique<Hold>(session, keys_for(*this, session->lease()), ticket, kind,
                                names_owner(kind) ? this_process_as_owner() : value);
}

Error LockSpec::timeout(const std::string& detail) const {
  return {.code = Code::kDeadlineExceeded,
          .message = std::string("timed out waiting ") + waiting_for(kind) + quote_name(name) +
                     (detail.empty() ? "" : ": " + detail)};
}

}  // namespace conclave::inline v1::internal
