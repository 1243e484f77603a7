// Acquires a lock without a waiting thread.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "conclave/call.h"
#include "lock/hold.h"
#include "lock/lock_spec.h"
#include "session/session_source.h"

namespace conclave::inline v1::internal {

constexpr std::size_t kAsyncAcquisitionsMax = 4096;  // pending per Session

using Acquired = std::function<void(Result<std::unique_ptr<Hold>>)>;

// `done` runs exactly once and must not block: on the timer thread, inside this call, or while the client shuts down.
void acquire_hold_async(std::shared_ptr<SessionSource> source, LockSpec spec, const CallOptions& call, Acquired done);

}  // namespace conclave::inline v1::internal
