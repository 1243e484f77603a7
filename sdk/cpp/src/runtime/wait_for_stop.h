// Blocks until a stop token fires or a deadline passes. Unlike pause_until(), the deadline may be kNever.
#pragma once

#include <condition_variable>
#include <mutex>
#include <stop_token>

#include "runtime/clock.h"
#include "runtime/retry.h"

namespace conclave::inline v1::internal {

inline void wait_for_stop(const std::stop_token& stop, TimePoint deadline = kNever) {
  if (deadline != kNever) return pause_until(deadline, stop);
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait(lock, stop, [] { return false; });
}

}  // namespace conclave::inline v1::internal
