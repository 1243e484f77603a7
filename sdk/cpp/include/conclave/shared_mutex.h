// A lock for many readers or one writer. Fair: whoever waits is served in the order of arrival, so that readers who
// keep coming do not shut out a writer. Same keys as etcd's Go client (`recipes.RWMutex`), so both exclude each other.
// Up to 16 waiting writers of one session are in the cluster's queue, and its other writers join as those leave.
//
//   SharedMutex mutex{session, "locks/catalogue"};
//   auto reading = mutex.lock_shared({.timeout = 30s});  // together with other readers
//   auto writing = mutex.lock({.timeout = 30s});         // alone
//
// Both give a Lock (mutex.h): lost(), held(), commit() and the fencing token() are the same. The token of whoever holds
// it is higher than those of all writers before.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/call.h"
#include "conclave/contender.h"
#include "conclave/mutex.h"
#include "conclave/result.h"
#include "conclave/session.h"

namespace conclave {
inline namespace v1 {

class SharedMutex {
 public:
  SharedMutex(const Session& session, std::string name);
  SharedMutex(Session&&, std::string) = delete;  // a temporary session would end at once

  // Wait their turn, without limit unless `options` has one; end early with kAborted when the session is lost and has
  // no `reopen`. Threads of one session are like any others: they share for reading, and exclude each other for
  // writing. A thread that reads and asks for writing waits for itself. kFailedPrecondition: another program uses this
  // name for another kind of lock or, for a writer, uses a name below it.
  Result<Lock> lock(LockOptions options = {}) const;
  Result<Lock> lock_shared(LockOptions options = {}) const;

  // The lock if that needs no waiting, nothing otherwise.
  Result<std::optional<Lock>> try_lock(LockOptions options = {}) const;
  Result<std::optional<Lock>> try_lock_shared(LockOptions options = {}) const;

  // Holders and waiters in the order of arrival (a linearizable read).
  Result<std::vector<Contender>> contenders(CallOptions call = {}) const;

 private:
  friend struct internal::Access;
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace v1
}  // namespace conclave
