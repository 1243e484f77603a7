// Claims the first unclaimed item of a queue. queue_items.h describes the keys.
#pragma once

#include "conclave/claim.h"
#include "lock/held_keys.h"
#include "lock/lock_spec.h"
#include "recipes/queue_items.h"

class conclave::Claim::Impl : public internal::HeldHandle {
  using HeldHandle::HeldHandle;
};

namespace conclave::inline v1::internal {

// The result makes a Claimant claim an item of that queue.
LockSpec claim_spec(const QueueOrder& order);

}  // namespace conclave::inline v1::internal
