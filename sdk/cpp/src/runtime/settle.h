// When a change is taken over that others may follow: after so much quiet, but ten times that after the first at most.
#pragma once

#include <algorithm>

#include "runtime/clock.h"

namespace conclave::inline v1::internal {

constexpr std::chrono::seconds kSettleMax{60};  // of the options that set it

class Settle {
 public:
  explicit Settle(std::chrono::milliseconds quiet) : quiet_(quiet) {}
  TimePoint again(TimePoint now) {  // one more change
    if (first_ == kNever) first_ = now;
    return std::min(now + quiet_, first_ + 10 * quiet_);
  }
  void over() { first_ = kNever; }

 private:
  const std::chrono::milliseconds quiet_;
  TimePoint first_ = kNever;  // that waits
};

}  // namespace conclave::inline v1::internal
