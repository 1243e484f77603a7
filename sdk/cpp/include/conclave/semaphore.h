// Up to `limit` holders at a time, whichever sessions of the cluster they belong to. Fair: granted in the order of
// arrival. 16 to 64 waiters of one session are in the cluster's queue, and its other callers join as those leave.
//
//   Semaphore exports{session, "semaphores/exports", 3};
//   auto permit = exports.acquire({.timeout = 30s});
//   if (!permit) return fail(permit.error());
//   ... permit->lost() fires, permit->held() turns false, when the session is lost or the key is deleted ...
//   return permit->unlock();
//
// A permit is a Lock (mutex.h) that others have too: commit() writes only while this permit is held, unlock() gives it
// back. Its token() is no fence, since permits overlap.
//
// Keys: `<name>/holders/<lease in hex>-<n>` for each permit, held or waited for, and `<name>/limit`, which the first
// user creates and which stays. A commit can add `<key>--0`, which is deleted with the permit's key.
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

class Semaphore {
 public:
  Semaphore(const Session& session, std::string name, int limit);  // 1 or more: acquire gives kInvalidArgument else
  Semaphore(Session&&, std::string, int) = delete;                 // a temporary session would end at once

  // Waits its turn, without limit unless `options` has one; ends early with kAborted when the session is lost and has
  // no `reopen`. One session may hold several permits. kFailedPrecondition: the name is used for another kind of lock,
  // or with another limit; to change that, put the new number into `<name>/limit` while nobody waits.
  Result<Lock> acquire(LockOptions options = {}) const;

  // A permit if that needs no waiting, nothing otherwise.
  Result<std::optional<Lock>> try_acquire(LockOptions options = {}) const;

  // Holders and waiters in the order of arrival (a linearizable read).
  Result<std::vector<Contender>> contenders(CallOptions call = {}) const;

 private:
  friend struct internal::Access;
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace v1
}  // namespace conclave
