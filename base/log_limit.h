// Limits how often a log line is written, because a lasting fault or an overloaded server would otherwise fill the log.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/thread.h"

// Thread-safe.
class LogLimit {
 public:
  static constexpr size_t kMaxSubjects = 256;  // one more resets all counts

  // Admits `lines` about each subject in each `period`.
  LogLimit(int lines, std::chrono::nanoseconds period) : lines_(lines), period_(period) {}

  // Nothing if the line must be dropped; otherwise, how many were dropped since the previous one about `subject`.
  std::optional<uint64_t> admit(std::chrono::nanoseconds now, const std::string& subject = {}) {
    MutexLock lock(mutex_);
    if (windows_.size() == kMaxSubjects && !windows_.contains(subject)) windows_.clear();
    Window& window = windows_[subject];
    if (now >= window.end) {
      window.end = now + period_;
      window.admitted = 0;
    }
    if (window.admitted == lines_) {
      ++window.dropped;
      return std::nullopt;
    }
    ++window.admitted;
    return std::exchange(window.dropped, 0);
  }

  bool due(std::chrono::steady_clock::time_point now, const std::string& subject = {}) {
    return admit(now.time_since_epoch(), subject).has_value();
  }

 private:
  struct Window {
    std::chrono::nanoseconds end = std::chrono::nanoseconds::min();
    int admitted = 0;
    uint64_t dropped = 0;
  };

  const int lines_;
  const std::chrono::nanoseconds period_;
  Mutex mutex_;
  std::map<std::string, Window> windows_ GUARDED_BY(mutex_);
};
