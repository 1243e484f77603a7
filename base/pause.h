// The pause between two rounds of a background thread.
#pragma once

#include <chrono>
#include <future>
#include <stop_token>

// Returns false as soon as a stop is requested, and otherwise true after `duration`.
inline bool wait_unless_stopped(std::chrono::nanoseconds duration, const std::stop_token& stop) {
  std::promise<void> stopped;
  const std::future<void> signal = stopped.get_future();
  const std::stop_callback on_stop(stop, [&] { stopped.set_value(); });
  return signal.wait_for(duration) == std::future_status::timeout;
}
