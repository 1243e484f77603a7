// Optional keys that the user was recently denied. Skipping them keeps repeated refusals out of the audit log.
#pragma once

#include <map>
#include <string>

#include "runtime/clock.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

class Denials {
 public:
  // Returns true once per key, for at most kKeysMax keys.
  bool add(const std::string& key) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    const bool full = expiries_.size() == kKeysMax;
    if (full && !expiries_.contains(key)) expiries_.erase(expiries_.begin());
    return expiries_.insert_or_assign(key, after(kKeptFor)).second && !full;
  }
  bool contains(const std::string& key) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    const auto found = expiries_.find(key);
    return found != expiries_.end() && BootClock::now() < found->second;
  }

 private:
  static constexpr std::chrono::minutes kKeptFor{1};
  static constexpr std::size_t kKeysMax = 1024;

  AnnotatedMutex mutex_;
  std::map<std::string, TimePoint> expiries_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace conclave::inline v1::internal
