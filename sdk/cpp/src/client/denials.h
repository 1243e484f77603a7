// Optional keys that the user was recently denied. Skipping them keeps repeated refusals out of the audit log.
#pragma once

#include <set>
#include <string>

#include "runtime/clock.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

class Denials {
 public:
  // Returns true the first time that it is called.
  bool add(const std::string& key) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    const bool first = expiry_ == TimePoint{};
    if (keys_.empty()) expiry_ = after(kKeptFor);
    if (keys_.size() < kKeysMax) keys_.insert(key);
    return first;
  }
  bool contains(const std::string& key) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    if (BootClock::now() >= expiry_) keys_.clear();
    return keys_.contains(key);
  }

 private:
  static constexpr std::chrono::minutes kKeptFor{1};
  static constexpr std::size_t kKeysMax = 1024;

  AnnotatedMutex mutex_;
  std::set<std::string> keys_ CONCLAVE_GUARDED_BY(mutex_);
  TimePoint expiry_ CONCLAVE_GUARDED_BY(mutex_){};
};

}  // namespace conclave::inline v1::internal
