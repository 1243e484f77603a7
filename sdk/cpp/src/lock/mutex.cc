// Lock, and the three classes that grant one: Mutex, SharedMutex and Semaphore.
#include "conclave/mutex.h"

#include <utility>

#include "client/calls/drivers.h"
#include "conclave/nonblocking.h"
#include "conclave/semaphore.h"
#include "conclave/shared_mutex.h"
#include "lock/claimant.h"
#include "lock/held_keys.h"

namespace conclave {
inline namespace v1 {

using internal::Access;
using internal::Claimant;
using internal::HoldKind;
using internal::LockSpec;

class Lock::Impl : public internal::HeldHandle {
  using HeldHandle::HeldHandle;
};

class Mutex::Impl : public Claimant {
  using Claimant::Claimant;
};

class Semaphore::Impl : public Claimant {
  using Claimant::Claimant;
};

class SharedMutex::Impl {
 public:
  Impl(const Session& session, const std::string& name)
      : writer(session, LockSpec{.name = name, .kind = HoldKind::kWriteLock}),
        reader(session, LockSpec{.name = name, .kind = HoldKind::kReadLock}) {}

  const Claimant writer;
  const Claimant reader;
};

namespace {

Result<Lock> wait_for_lock(const Claimant& claimant, const LockOptions& options) {
  return block(claimant.core(), claimant.acquire<Lock>(options));
}

Result<std::optional<Lock>> try_for_lock(const Claimant& claimant, const LockOptions& options) {
  return block(claimant.core(), claimant.try_acquire<Lock>(options));
}

void start_lock(const Claimant& claimant, const LockOptions& options, Completion<Lock> done) {
  start(claimant.core(), claimant.acquire<Lock>(options), std::move(done));
}

void start_try_lock(const Claimant& claimant, const LockOptions& options, Completion<std::optional<Lock>> done) {
  start(claimant.core(), claimant.try_acquire<Lock>(options), std::move(done));
}

}  // namespace

Lock::Lock(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Lock::Lock(Lock&&) noexcept = default;
Lock& Lock::operator=(Lock&&) noexcept = default;
Lock::~Lock() = default;

Token Lock::token() const { return Token{impl_->held->keys().front().created}; }
const std::string& Lock::key() const { return impl_->held->keys().front().key; }
std::stop_token Lock::lost() const { return impl_->held->ownership()->lost(); }
bool Lock::held() const { return impl_->held->ownership()->held(); }

Result<TxnResult> Lock::commit(const Txn& txn, CallOptions call) const {
  return block(impl_->core(), impl_->held->commit(txn, call));
}

Result<TxnResult> Lock::commit_and_unlock(const Txn& txn, CallOptions call) {
  return block(impl_->core(), impl_->held->commit_and_release(txn, call));
}

Status Lock::unlock(CallOptions call) { return block(impl_->core(), impl_->held->release(call)); }

Mutex::Mutex(const Session& session, std::string name)
    : impl_(internal::make_homebound<Impl>(session, LockSpec{.name = std::move(name)})) {}

Result<Lock> Mutex::lock(LockOptions options) const { return wait_for_lock(*impl_, options); }
Result<std::optional<Lock>> Mutex::try_lock(LockOptions options) const { return try_for_lock(*impl_, options); }
Result<std::vector<Contender>> Mutex::contenders(CallOptions call) const { return impl_->contenders(call); }

SharedMutex::SharedMutex(const Session& session, std::string name)
    : impl_(internal::make_homebound<Impl>(session, name)) {}

Result<Lock> SharedMutex::lock(LockOptions options) const { return wait_for_lock(impl_->writer, options); }
Result<Lock> SharedMutex::lock_shared(LockOptions options) const { return wait_for_lock(impl_->reader, options); }
Result<std::optional<Lock>> SharedMutex::try_lock(LockOptions options) const {
  return try_for_lock(impl_->writer, options);
}
Result<std::optional<Lock>> SharedMutex::try_lock_shared(LockOptions options) const {
  return try_for_lock(impl_->reader, options);
}
Result<std::vector<Contender>> SharedMutex::contenders(CallOptions call) const {
  return impl_->writer.contenders(call);
}

Semaphore::Semaphore(const Session& session, std::string name, int limit)
    : impl_(internal::make_homebound<Impl>(
          session, LockSpec{.name = std::move(name), .kind = HoldKind::kPermit, .limit = limit})) {}

Result<Lock> Semaphore::acquire(LockOptions options) const { return wait_for_lock(*impl_, options); }
Result<std::optional<Lock>> Semaphore::try_acquire(LockOptions options) const { return try_for_lock(*impl_, options); }
Result<std::vector<Contender>> Semaphore::contenders(CallOptions call) const { return impl_->contenders(call); }

void nonblocking::lock(const Mutex& mutex, const LockOptions& options, Completion<Lock> done) {
  start_lock(Access::impl(mutex), options, std::move(done));
}

void nonblocking::try_lock(const Mutex& mutex, const LockOptions& options, Completion<std::optional<Lock>> done) {
  start_try_lock(Access::impl(mutex), options, std::move(done));
}

void nonblocking::lock(const SharedMutex& mutex, const LockOptions& options, Completion<Lock> done) {
  start_lock(Access::impl(mutex).writer, options, std::move(done));
}

void nonblocking::try_lock(const SharedMutex& mutex, const LockOptions& options, Completion<std::optional<Lock>> done) {
  start_try_lock(Access::impl(mutex).writer, options, std::move(done));
}

void nonblocking::lock_shared(const SharedMutex& mutex, const LockOptions& options, Completion<Lock> done) {
  start_lock(Access::impl(mutex).reader, options, std::move(done));
}

void nonblocking::try_lock_shared(const SharedMutex& mutex, const LockOptions& options,
                                  Completion<std::optional<Lock>> done) {
  start_try_lock(Access::impl(mutex).reader, options, std::move(done));
}

void nonblocking::acquire(const Semaphore& semaphore, const LockOptions& options, Completion<Lock> done) {
  start_lock(Access::impl(semaphore), options, std::move(done));
}

void nonblocking::try_acquire(const Semaphore& semaphore, const LockOptions& options,
                              Completion<std::optional<Lock>> done) {
  start_try_lock(Access::impl(semaphore), options, std::move(done));
}

void nonblocking::commit(const Lock& lock, Txn txn, const CallOptions& call, Completion<TxnResult> done) {
  start(Access::impl(lock).core(), Access::impl(lock).held->commit(std::move(txn), call), std::move(done));
}

void nonblocking::commit_and_unlock(Lock& lock, Txn txn, const CallOptions& call, Completion<TxnResult> done) {
  start(Access::impl(lock).core(), Access::impl(lock).held->commit_and_release(std::move(txn), call), std::move(done));
}

void nonblocking::unlock(Lock& lock, const CallOptions& call, Completion<void> done) {
  start(Access::impl(lock).core(), Access::impl(lock).held->release(call), std::move(done));
}

}  // namespace v1
}  // namespace conclave
