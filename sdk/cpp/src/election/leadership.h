// The state of a Leadership, which both Election and Candidate create.
#pragma once

#include "conclave/election.h"
#include "lock/held_keys.h"

namespace conclave::inline v1 {

class Leadership::Impl : public internal::HeldHandle {
  using HeldHandle::HeldHandle;
};

}  // namespace conclave::inline v1
