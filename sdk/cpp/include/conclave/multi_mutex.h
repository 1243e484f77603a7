// Several locks that are taken together, such as the two accounts of a transfer.
//
//   MultiMutex accounts{session, {"locks/accounts/7", "locks/accounts/3"}};
//   auto locks = accounts.lock({.timeout = 5s});
//   if (!locks) return fail(locks.error());
//   auto done = locks->commit_and_unlock(transfer);
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/call.h"
#include "conclave/result.h"
#include "conclave/session.h"
#include "conclave/txn.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

// Owns all locks of a MultiMutex until it is unlocked, lost or destroyed. The destructor unlocks in the background.
// Thread-safe.
class [[nodiscard]] MultiLock {
 public:
  MultiLock(MultiLock&&) noexcept;
  MultiLock& operator=(MultiLock&&) noexcept;
  ~MultiLock();

  // Returns the fencing token of `name`, which is comparable with those of a Mutex of that name. Returns zero if `name`
  // is not one of the locks. Stays readable after unlocking.
  Token token(std::string_view name) const;

  // Fires when the session is lost, or within 1 s after another client deletes any of the keys. Unlocking does not fire
  // it. The remaining locks stay taken until this object is unlocked or destroyed, or its commit_and_unlock is aborted.
  std::stop_token lost() const;

  // Returns true while all locks are held.
  bool held() const;

  // Runs `txn` exactly once, and only if all locks are still held. Otherwise returns kAborted, and nothing happened.
  Result<TxnResult> commit(const Txn& txn, CallOptions call = {}) const;

  // Runs `txn` and releases all locks in one transaction. Errors leave the locks as Lock::commit_and_unlock describes.
  Result<TxnResult> commit_and_unlock(const Txn& txn, CallOptions call = {});

  // Releases all locks, in the background if `call` ends first. Returns kAborted if any of them was lost before.
  Status unlock(CallOptions call = {});

 private:
  friend struct internal::Access;
  class Impl;
  explicit MultiLock(std::shared_ptr<Impl> impl);

  std::shared_ptr<Impl> impl_;
};

// A set of Mutex names. It excludes every Mutex and MultiMutex that shares a name with it. The names are locked in byte
// order, whatever order they are given in, so MultiMutexes cannot deadlock with each other. Not re-entrant. Copies are
// cheap, and all calls are thread-safe.
class MultiMutex {
 public:
  // The most names that one MultiMutex can have.
  static constexpr std::size_t kNamesMax = 32;

  // Sends nothing. A name that is given twice counts once. Locking returns kInvalidArgument if there are no names, more
  // than kNamesMax, or one below another (`a` and `a/b`).
  MultiMutex(const Session& session, std::vector<std::string> names);
  MultiMutex(Session&&, std::vector<std::string>) = delete;  // a temporary session would end at once

  // Waits until it has all locks, without limit unless `options` has one. The timeout covers all of them. While it
  // waits for one name, it holds the earlier ones. After an error it holds none; they are released in the background.
  // The errors are those of Mutex::lock.
  Result<MultiLock> lock(LockOptions options = {}) const;

  // Returns all locks if none is held or awaited, and nothing otherwise.
  Result<std::optional<MultiLock>> try_lock(LockOptions options = {}) const;

 private:
  friend struct internal::Access;
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace v1
}  // namespace conclave
