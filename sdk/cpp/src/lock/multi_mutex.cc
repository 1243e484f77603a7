#include "conclave/multi_mutex.h"

#include <algorithm>
#include <utility>

#include "client/calls/drivers.h"
#include "conclave/nonblocking.h"
#include "lock/claimant.h"
#include "lock/contenders.h"
#include "lock/held_keys.h"

namespace conclave {
inline namespace v1 {

using internal::Access;

namespace {

// Every MultiMutex takes its names in the same order, so none can wait for one that waits for it.
Result<std::vector<internal::LockSpec>> in_locking_order(std::vector<std::string> names) {
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  if (names.empty() || names.size() > MultiMutex::kNamesMax) {
    return fail(Code::kInvalidArgument, "MultiMutex: it has " + std::to_string(names.size()) +
                                            " names, and must have 1 to " + std::to_string(MultiMutex::kNamesMax));
  }
  if (names.front().empty()) return fail(Code::kInvalidArgument, "MultiMutex: a name is empty");
  std::vector<internal::LockSpec> specs;
  for (std::string& name : names) {
    for (const internal::LockSpec& earlier : specs) {
      if (name.starts_with(earlier.queue()))
        return fail(Code::kInvalidArgument, "MultiMutex: " + internal::quote_name(name) + " is nested under " +
                                                internal::quote_name(earlier.name) +
                                                ", so its keys would count as holders of both");
    }
    specs.push_back({.name = std::move(name)});
  }
  return specs;
}

}  // namespace

class MultiLock::Impl : public internal::HeldHandle {
  using HeldHandle::HeldHandle;
};

MultiLock::MultiLock(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
MultiLock::MultiLock(MultiLock&&) noexcept = default;
MultiLock& MultiLock::operator=(MultiLock&&) noexcept = default;
MultiLock::~MultiLock() = default;

Token MultiLock::token(std::string_view name) const {
  const std::vector<internal::LockKey>& keys = impl_->held->keys();
  const auto found = std::ranges::find(keys, name, &internal::LockKey::name);
  return found == keys.end() ? Token{} : Token{found->created};
}

std::stop_token MultiLock::lost() const { return impl_->held->ownership()->lost(); }
bool MultiLock::held() const { return impl_->held->ownership()->held(); }

Result<TxnResult> MultiLock::commit(const Txn& txn, CallOptions call) const {
  return block(impl_->core(), impl_->held->commit(txn, call));
}

void nonblocking::commit(const MultiLock& lock, Txn txn, const CallOptions& call, Completion<TxnResult> done) {
  start(Access::impl(lock).core(), Access::impl(lock).held->commit(std::move(txn), call), std::move(done));
}

Result<TxnResult> MultiLock::commit_and_unlock(const Txn& txn, CallOptions call) {
  return block(impl_->core(), impl_->held->commit_and_release(txn, call));
}

void nonblocking::commit_and_unlock(MultiLock& lock, Txn txn, const CallOptions& call, Completion<TxnResult> done) {
  start(Access::impl(lock).core(), Access::impl(lock).held->commit_and_release(std::move(txn), call), std::move(done));
}

Status MultiLock::unlock(CallOptions call) { return block(impl_->core(), impl_->held->release(call)); }

void nonblocking::unlock(MultiLock& lock, const CallOptions& call, Completion<void> done) {
  start(Access::impl(lock).core(), Access::impl(lock).held->release(call), std::move(done));
}

class MultiMutex::Impl : public internal::Claimant {
  using Claimant::Claimant;
};

MultiMutex::MultiMutex(const Session& session, std::vector<std::string> names)
    : impl_(internal::make_homebound<Impl>(session, in_locking_order(std::move(names)))) {}

Result<MultiLock> MultiMutex::lock(LockOptions options) const {
  return block(impl_->core(), impl_->acquire<MultiLock>(options));
}

void nonblocking::lock(const MultiMutex& mutex, const LockOptions& options, Completion<MultiLock> done) {
  start(Access::impl(mutex).core(), Access::impl(mutex).acquire<MultiLock>(options), std::move(done));
}

Result<std::optional<MultiLock>> MultiMutex::try_lock(LockOptions options) const {
  return block(impl_->core(), impl_->try_acquire<MultiLock>(options));
}

void nonblocking::try_lock(const MultiMutex& mutex, const LockOptions& options,
                           Completion<std::optional<MultiLock>> done) {
  start(Access::impl(mutex).core(), Access::impl(mutex).try_acquire<MultiLock>(options), std::move(done));
}

}  // namespace v1
}  // namespace conclave
