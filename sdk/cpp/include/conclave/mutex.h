// A lock held by at most one session of the cluster. Sessions get it in the order of arrival. The callers of one
// session join that queue one at a time, so a later caller of another session can overtake them. Same keys as etcd's Go
// client (`concurrency.Mutex`), so both exclude each other.
//
//   Mutex mutex{session, "locks/orders/42"};
//   auto lock = mutex.lock({.timeout = 30s, .stop = stop});
//   if (!lock) return fail(lock.error());
//   ... lock->lost() fires, lock->held() turns false, when the session is lost or the key is deleted ...
//
// A lock is a promise about time. Pass token() to what you protect, or write through commit(), to be safe against your
// own pauses too. Claim an external resource with the token before reading it, and check the token in every write.
#pragma once

#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/call.h"
#include "conclave/contender.h"
#include "conclave/result.h"
#include "conclave/session.h"
#include "conclave/txn.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

// Held from Mutex::lock until unlocked, destroyed (unlocks in the background), or lost. SharedMutex and Semaphore hand
// it out, too.
class [[nodiscard]] Lock {
 public:
  Lock(Lock&&) noexcept;
  Lock& operator=(Lock&&) noexcept;
  ~Lock();

  Token token() const;             // create revision of the key; stays readable
  const std::string& key() const;  // without the client's key_prefix
  // Fires when the session is lost, or within 1 s after another client deletes the key. Unlocking does not fire it.
  std::stop_token lost() const;
  bool held() const;  // neither lost nor unlocked; reads the session's clock

  // Runs `txn` only if this lock is still held, in one step on the server; `succeeded` speaks of the user's compares
  // only. No longer held: kAborted, nothing happened. Always linearizable, even with serializable ranges.
  // Applied exactly once, even if a response is lost.
  Result<TxnResult> commit(const Txn& txn, CallOptions call = {}) const;

  // commit() and unlock() in one transaction, applied exactly once. Afterwards, the lock is:
  //   - released on success, even if the compares of `txn` were false;
  //   - released in the background after an error with kMayHaveHappened;
  //   - lost or already released after kAborted;
  //   - unchanged after any other error, such as an invalid transaction or a timeout before it was sent.
  // During the call, held() is false, and another unlock() or commit_and_unlock() fails with kFailedPrecondition. A
  // concurrent commit() is applied first or returns kAborted. Takes two transactions if the user may not read the keys
  // that `txn` writes, or if `txn` puts the lock's key or is at a size limit.
  Result<TxnResult> commit_and_unlock(const Txn& txn, CallOptions call = {});

  // Deletes the key of this very hold. kAborted (nothing happened) if the lock was lost before, so that one who never
  // looked learns it too. Goes on in the background if `call` ends first.
  Status unlock(CallOptions call = {});

 private:
  friend struct internal::Access;
  class Impl;
  explicit Lock(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

class Mutex {
 public:
  Mutex(const Session& session, std::string name);
  Mutex(Session&&, std::string) = delete;  // a temporary session would end at once

  // Waits its turn, without limit unless `options` has one; ends early with kAborted when the session is lost, unless
  // it has `reopen`: the wait then continues on the new lease. Threads of one session queue too, first come first
  // served; not re-entrant. kFailedPrecondition: another program uses a name below this one (`a` and `a/b`), or a data
  // key is stored below it. A timeout names the holder.
  Result<Lock> lock(LockOptions options = {}) const;

  // The lock if nobody holds or awaits it, nothing otherwise. First waits for unlocks that this client is still
  // completing in the background.
  Result<std::optional<Lock>> try_lock(LockOptions options = {}) const;

  // Holders and waiters in the order of arrival (a linearizable read). Callers that share a session appear once: they
  // queue inside their process.
  Result<std::vector<Contender>> contenders(CallOptions call = {}) const;

 private:
  friend struct internal::Access;
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace v1
}  // namespace conclave
