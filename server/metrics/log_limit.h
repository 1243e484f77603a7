// Limits one kind of log line to ten per second, because an overloaded server would otherwise log every request.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/thread.h"

namespace metrics {

class LogLimit {
 public:
  // Nothing if the line must be dropped; otherwise, how many were dropped since the previous one. Thread-safe.
  std::optional<uint64_t> admit(std::chrono::nanoseconds now) {
    MutexLock lock(mutex_);
    if (now >= window_end_) {
      window_end_ = now + std::chrono::seconds(1);
      admitted_ = 0;
    }
    if (admitted_ == kLinesPerSecond) {
      ++dropped_;
      return std::nullopt;
    }
    ++admitted_;
    return std::exchange(dropped_, 0);
  }

 private:
  static constexpr int kLinesPerSecond = 10;

  Mutex mutex_;
  std::chrono::nanoseconds window_end_ GUARDED_BY(mutex_){0};
  int admitted_ GUARDED_BY(mutex_) = 0;
  uint64_t dropped_ GUARDED_BY(mutex_) = 0;
};

}  // namespace metrics
