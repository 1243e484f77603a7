// Decides when a member has enough space again to clear its NOSPACE alarm.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "base/thread.h"
#include "member/runtime/stage.h"

namespace member {

class SpaceRecovery {
 public:
  static constexpr Time kSettleTime = std::chrono::seconds(2);
  // A client that keeps retrying a write that does not fit would otherwise raise the alarm again each time.
  static constexpr Time kRefusalMemory = std::chrono::seconds(60);

  explicit SpaceRecovery(int64_t quota_bytes) : quota_bytes_(quota_bytes) {}

  // A write that needed so many bytes was refused. Any thread.
  void refused(int64_t bytes, Time now) {
    MutexLock lock(mutex_);
    refused_bytes_ = std::max(recently_refused(now), bytes);
    refused_at_ = now;
    enough_since_.reset();
  }

  // Call it regularly. True if, for kSettleTime, there was room for a tenth of the quota and for the refused writes.
  bool recovered(int64_t used_bytes, Time now) {
    MutexLock lock(mutex_);
    const bool enough = quota_bytes_ - used_bytes >= needed(now);
    enough_since_ = enough ? std::optional(enough_since_.value_or(now)) : std::nullopt;
    return enough && now - enough_since_.value_or(now) >= kSettleTime;
  }

  // The free space that recovered() waits for.
  int64_t needed_bytes(Time now) {
    MutexLock lock(mutex_);
    return needed(now);
  }

 private:
  int64_t needed(Time now) const REQUIRES(mutex_) { return std::max(quota_bytes_ / 10, recently_refused(now)); }
  int64_t recently_refused(Time now) const REQUIRES(mutex_) {
    return now - refused_at_ < kRefusalMemory ? refused_bytes_ : 0;
  }

  const int64_t quota_bytes_;
  Mutex mutex_;
  int64_t refused_bytes_ GUARDED_BY(mutex_) = 0;
  Time refused_at_ GUARDED_BY(mutex_){};
  std::optional<Time> enough_since_ GUARDED_BY(mutex_);
};

}  // namespace member
