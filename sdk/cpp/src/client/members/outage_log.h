// Decides which failures and recoveries of one member are logged. Not thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "runtime/clock.h"

namespace conclave::inline v1::internal {

// An outage is logged once, and at most one per interval. A failing member is probed regularly, so an outage that
// begins within the interval and outlasts it is logged late.
class OutageLog {
 public:
  static constexpr std::chrono::seconds kInterval{10};

  // Returns the text to append to the failure line, or nothing if no line is due.
  std::optional<std::string> failed(TimePoint now) {
    if (!std::exchange(down_, true)) down_since_ = now;
    if (logged_ || now < next_line_at_) return std::nullopt;
    logged_ = true;
    next_line_at_ = now + kInterval;
    const std::uint64_t skipped = std::exchange(skipped_, 0);
    return skipped == 0 ? "" : " (earlier failures not logged: " + std::to_string(skipped) + ")";
  }

  // Returns the duration of the outage if its beginning was logged.
  std::optional<std::chrono::milliseconds> recovered(TimePoint now) {
    if (!std::exchange(down_, false)) return std::nullopt;
    if (std::exchange(logged_, false)) return std::chrono::duration_cast<std::chrono::milliseconds>(now - down_since_);
    ++skipped_;
    return std::nullopt;
  }

 private:
  bool down_ = false;
  bool logged_ = false;
  std::uint64_t skipped_ = 0;
  TimePoint down_since_{};
  TimePoint next_line_at_{};
};

}  // namespace conclave::inline v1::internal
