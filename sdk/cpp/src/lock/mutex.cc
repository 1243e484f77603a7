#include "conclave/mutex.h"

#include <utility>

#include "lock/claim.h"
#include "lock/hold.h"
#include "lock/lock_impl.h"
#include "lock/ownership.h"
#include "session/session_core.h"

namespace conclave {
inline namespace v1 {

using internal::Hold;
using internal::SessionCore;

class Lock::Impl {
 public:
  Impl(std::shared_ptr<internal::Handle> handle, std::unique_ptr<Hold> hold)
      : handle_(std::move(handle)),
        session_(hold->session().shared_from_this()),
        token_(Token{hold->revision()}),
        key_(hold->key()),
        ownership_(std::make_shared<internal::Ownership>(*hold)),
        hold_(std::move(hold)) {
    ownership_->start();
  }
  ~Impl() { ownership_->end(); }

  const std::shared_ptr<internal::Handle> handle_;
  const std::shared_ptr<SessionCore> session_;
  const Token token_;
  const std::string key_;
  const std::shared_ptr<internal::Ownership> ownership_;
  std::unique_ptr<Hold> hold_;  // null once given back
};

Lock internal::LockAccess::make(std::shared_ptr<Handle> handle, std::unique_ptr<Hold> hold) {
  return Lock(make_homebound<Lock::Impl>(std::move(handle), std::move(hold)));
}

Lock::Lock(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Lock::Lock(Lock&&) noexcept = default;
Lock& Lock::operator=(Lock&&) noexcept = default;
Lock::~Lock() = default;

Token Lock::token() const { return impl_->token_; }
const std::string& Lock::key() const { return impl_->key_; }
std::stop_token Lock::lost() const { return impl_->ownership_->lost(); }
bool Lock::held() const { return impl_->hold_ != nullptr && impl_->ownership_->held(); }

Result<TxnResult> Lock::commit(const Txn& txn, CallOptions call) const {
  if (impl_->session_->core().forked()) return fail(internal::Core::forked_error());
  if (!impl_->hold_) return fail(Code::kAborted, "the lock was released");
  return impl_->ownership_->observe(impl_->hold_->commit(txn, call));
}

Status Lock::unlock(CallOptions call) {
  if (impl_->session_->core().forked()) return fail(internal::Core::forked_error());
  if (!impl_->hold_) return fail(Code::kAborted, "the lock was released");
  impl_->ownership_->end();
  auto removed = impl_->hold_->remove(call);
  impl_->hold_ = nullptr;  // what is not certain goes on in the background
  return impl_->ownership_->observe(std::move(removed));
}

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
