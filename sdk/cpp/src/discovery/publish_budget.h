// Limits the share of time that a view spends on building snapshots. It counts entries instead of measuring time, so
// it behaves the same on a busy machine and in the simulator. Not thread-safe.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "runtime/clock.h"

namespace conclave::inline v1::internal {

class PublishBudget {
 public:
  // Accounts for a snapshot that was completed at `now`, and copied that many instances and services.
  void spend(std::size_t entries, TimePoint now) {
    const auto cost = kPerEntry * (static_cast<std::int64_t>(entries) + 1);
    next_ = std::min<TimePoint>(std::max<TimePoint>(next_, now - kBurst) + cost, now + kPauseMax);
  }
  TimePoint next() const { return next_; }  // the earliest time for another snapshot

 private:
  static constexpr std::chrono::microseconds kPerEntry{20};  // many times what a copy takes
  static constexpr std::chrono::milliseconds kBurst{50};     // the most that a quiet view saves up
  static constexpr std::chrono::milliseconds kPauseMax{50};

  TimePoint next_ = TimePoint::min();
};

}  // namespace conclave::inline v1::internal
