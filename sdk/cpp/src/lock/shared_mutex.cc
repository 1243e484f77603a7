#include "conclave/shared_mutex.h"

#include <utility>

#include "lock/claim.h"
#include "lock/lock_impl.h"

namespace conclave {
inline namespace v1 {

class SharedMutex::Impl {
 public:
  Impl(const Session& session, std::string name)
      : writer_(session, {.name = name, .kind = internal::HoldKind::kWriteLock}),
        reader_(session, {.name = std::move(name), .kind = internal::HoldKind::kReadLock}) {}

  const internal::Claim writer_;
  const internal::Claim reader_;
};

const internal::Claim& internal::LockAccess::writer(const SharedMutex& mutex) { return mutex.impl_->writer_; }
const internal::Claim& internal::LockAccess::reader(const SharedMutex& mutex) { return mutex.impl_->reader_; }

SharedMutex::SharedMutex(const Session& session, std::string name)
    : impl_(internal::make_homebound<Impl>(session, std::move(name))) {}

Result<Lock> SharedMutex::lock(CallOptions call) const { return internal::LockAccess::lock(impl_->writer_, call); }
Result<Lock> SharedMutex::lock_shared(CallOptions call) const {
  return internal::LockAccess::lock(impl_->reader_, call);
}
Result<std::optional<Lock>> SharedMutex::try_lock(CallOptions call) const {
  return internal::LockAccess::try_lock(impl_->writer_, call);
}
Result<std::optional<Lock>> SharedMutex::try_lock_shared(CallOptions call) const {
  return internal::LockAccess::try_lock(impl_->reader_, call);
}
Result<std::vector<Contender>> SharedMutex::contenders(CallOptions call) const {
  return impl_->writer_.contenders(call);
}

}  // namespace v1
}  // namespace conclave
