#include "conclave/shared_mutex.h"

#include <utility>

#include "lock/claim.h"
#include "lock/hold.h"
#include "lock/lock_impl.h"
#include "session/session_core.h"

namespace conclave {
inline namespace v1 {

using internal::Access;
using internal::Hold;
using internal::LockName;
using internal::make_homebound;
using internal::TimePoint;

class SharedMutex::Impl {
 public:
  Impl(std::shared_ptr<internal::Handle> handle, std::shared_ptr<internal::SessionCore> session, std::string name)
      : handle_(std::move(handle)), claim_(std::move(session), std::move(name), internal::HoldKind::kLock) {}

  // A writer goes after everybody who came earlier, a reader after the writers only.
  LockName writer() const { return {claim_.given_name(), "/", "/write/", claim_.session().lease()}; }
  LockName reader() const { return {claim_.given_name(), "/write/", "/read/", claim_.session().lease()}; }

  Result<Lock> wait(LockName name, const CallOptions& call) const {
    auto hold =
        claim_.wait_as(std::move(name), call, [](Hold& own, TimePoint deadline, const std::stop_token& stop) -> Status {
          if (auto key = own.enqueue(deadline, stop); !key) return key;
          return own.wait_turn(deadline, stop);
        });
    if (!hold) return fail(std::move(hold.error()));
    return internal::LockAccess::make(handle_, std::move(*hold));
  }

  Result<std::optional<Lock>> try_now(LockName name, const CallOptions& call) const {
    auto hold = claim_.try_as(std::move(name), call, [](Hold& own, TimePoint deadline, const std::stop_token& stop) {
      return own.enqueue_if_alone(deadline, stop);
    });
    if (!hold) return fail(std::move(hold.error()));
    if (!*hold) return std::optional<Lock>();
    return std::optional<Lock>(internal::LockAccess::make(handle_, std::move(*hold)));
  }

 private:
  const std::shared_ptr<internal::Handle> handle_;
  const internal::Claim claim_;
};

SharedMutex::SharedMutex(const Session& session, std::string name)
    : impl_(make_homebound<Impl>(Access::handle(session), Access::session(session), std::move(name))) {}

Result<Lock> SharedMutex::lock(CallOptions call) const { return impl_->wait(impl_->writer(), call); }
Result<Lock> SharedMutex::lock_shared(CallOptions call) const { return impl_->wait(impl_->reader(), call); }
Result<std::optional<Lock>> SharedMutex::try_lock(CallOptions call) const {
  return impl_->try_now(impl_->writer(), call);
}
Result<std::optional<Lock>> SharedMutex::try_lock_shared(CallOptions call) const {
  return impl_->try_now(impl_->reader(), call);
}

}  // namespace v1
}  // namespace conclave
