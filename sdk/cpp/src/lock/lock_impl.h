// How recipes other than Mutex hand out a Lock.
#pragma once

#include <memory>
#include <optional>

#include "client/core.h"
#include "conclave/mutex.h"
#include "conclave/semaphore.h"
#include "conclave/shared_mutex.h"
#include "lock/claim.h"
#include "lock/hold.h"

namespace conclave::inline v1::internal {

struct LockAccess {
  static Lock make(std::shared_ptr<Handle> handle, std::unique_ptr<Hold> hold);
  static Result<Lock> lock(const Claim& claim, const CallOptions& call);
  static Result<std::optional<Lock>> try_lock(const Claim& claim, const CallOptions& call);

  static const Claim& claim(const Mutex& mutex);
  static const Claim& claim(const Semaphore& semaphore);
  static const Claim& writer(const SharedMutex& mutex);
  static const Claim& reader(const SharedMutex& mutex);
};

}  // namespace conclave::inline v1::internal
