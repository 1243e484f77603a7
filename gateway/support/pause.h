// The pause between two rounds of a background thread.
#pragma once

#include <absl/synchronization/notification.h>

#include <chrono>
#include <stop_token>

namespace gateway {

// Returns false as soon as a stop is requested.
inline bool pause_for(std::chrono::nanoseconds time, const std::stop_token& stop) {
  absl::Notification stopped;
  const std::stop_callback on_stop(stop, [&] { stopped.Notify(); });
  return !stopped.WaitForNotificationWithTimeout(absl::FromChrono(time));
}

}  // namespace gateway
