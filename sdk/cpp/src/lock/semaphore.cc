#include "conclave/semaphore.h"

#include <string>
#include <utility>

#include "lock/claim.h"
#include "lock/lock_impl.h"

namespace conclave {
inline namespace v1 {

class Semaphore::Impl {
 public:
  Impl(const Session& session, std::string name, int limit)
      : claim_(session, {.name = std::move(name), .kind = internal::HoldKind::kPermit, .limit = limit}) {}

  const internal::Claim claim_;
};

const internal::Claim& internal::LockAccess::claim(const Semaphore& semaphore) { return semaphore.impl_->claim_; }

Semaphore::Semaphore(const Session& session, std::string name, int limit)
    : impl_(internal::make_homebound<Impl>(session, std::move(name), limit)) {}

Result<Lock> Semaphore::acquire(CallOptions call) const { return internal::LockAccess::lock(impl_->claim_, call); }

Result<std::optional<Lock>> Semaphore::try_acquire(CallOptions call) const {
  return internal::LockAccess::try_lock(impl_->claim_, call);
}

Result<std::vector<Contender>> Semaphore::contenders(CallOptions call) const { return impl_->claim_.contenders(call); }

}  // namespace v1
}  // namespace conclave
