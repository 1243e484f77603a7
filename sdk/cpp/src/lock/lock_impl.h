// How recipes other than Mutex hand out a Lock.
#pragma once

#include <memory>

#include "client/core.h"
#include "conclave/mutex.h"
#include "lock/hold.h"

namespace conclave::inline v1::internal {

struct LockAccess {
  static Lock make(std::shared_ptr<Handle> handle, std::unique_ptr<Hold> hold);
};

}  // namespace conclave::inline v1::internal
