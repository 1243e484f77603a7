#include "conclave/mutex.h"

#include <utility>

#include "lock/claim.h"
#include "lock/held_key.h"
#include "lock/hold.h"
#include "lock/lock_impl.h"
#include "session/session_core.h"

namespace conclave {
inline namespace v1 {

using internal::Hold;

namespace {
constexpr const char* kLockReleased = "the lock was released";
}

class Lock::Impl : public internal::HeldKey {
  using HeldKey::HeldKey;
};

Lock internal::LockAccess::make(std::shared_ptr<Handle> handle, std::unique_ptr<Hold> hold) {
  return Lock(make_homebound<Lock::Impl>(std::move(handle), std::move(hold)));
}

Lock::Lock(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Lock::Lock(Lock&&) noexcept = default;
Lock& Lock::operator=(Lock&&) noexcept = default;
Lock::~Lock() = default;

Token Lock::token() const { return impl_->token; }
const std::string& Lock::key() const { return impl_->key; }
std::stop_token Lock::lost() const { return impl_->ownership->lost(); }
bool Lock::held() const { return impl_->ownership->held(); }

Result<TxnResult> Lock::commit(const Txn& txn, CallOptions call) const {
  if (auto usable = impl_->check_usable(kLockReleased); !usable) return fail(usable.error());
  return impl_->ownership->observe(impl_->writer.commit(txn, call));
}

Result<TxnResult> Lock::commit_and_unlock(const Txn& txn, CallOptions call) {
  return impl_->commit_and_release(kLockReleased, txn, call);
}

Status Lock::unlock(CallOptions call) { return impl_->release(kLockReleased, call); }

Result<Lock> internal::LockAccess::lock(const Claim& claim, const CallOptions& call) {
  auto hold = claim.wait(call);
  if (!hold) return fail(std::move(hold.error()));
  return make(claim.handle(), std::move(*hold));
}

Result<std::optional<Lock>> internal::LockAccess::try_lock(const Claim& claim, const CallOptions& call) {
  auto hold = claim.try_now(call);
  if (!hold) return fail(std::move(hold.error()));
  if (!*hold) return std::optional<Lock>();
  return std::optional<Lock>(make(claim.handle(), std::move(*hold)));
}

class Mutex::Impl {
 public:
  Impl(const Session& session, std::string name) : claim_(session, {.name = std::move(name)}) {}

  const internal::Claim claim_;
};

const internal::Claim& internal::LockAccess::claim(const Mutex& mutex) { return mutex.impl_->claim_; }

Mutex::Mutex(const Session& session, std::string name)
    : impl_(internal::make_homebound<Impl>(session, std::move(name))) {}

Result<Lock> Mutex::lock(CallOptions call) const { return internal::LockAccess::lock(impl_->claim_, call); }

Result<std::optional<Lock>> Mutex::try_lock(CallOptions call) const {
  return internal::LockAccess::try_lock(impl_->claim_, call);
}

Result<std::vector<Contender>> Mutex::contenders(CallOptions call) const { return impl_->claim_.contenders(call); }

}  // namespace v1
}  // namespace conclave
