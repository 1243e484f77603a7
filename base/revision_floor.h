// The revision that a restored or forced cluster jumps to. See docs/reference/server-behavior.md.
#pragma once

#include <chrono>
#include <cstdint>

// The jump if the clock gives no usable floor.
inline constexpr std::int64_t kRevisionJumpWithoutClock = 1'000'000'000;

// Recovered clusters have used the floors of earlier releases, so no change may lower the floor of any time.
inline constexpr std::chrono::sys_days kRevisionFloorBegin = std::chrono::year(2025) / 1 / 1;
inline constexpr std::chrono::sys_days kRevisionFloorEnd = std::chrono::year(2050) / 1 / 1;

// Returns the floor at the time `wall` since 1970, or 0 if that time is implausible.
constexpr std::int64_t revision_floor(std::chrono::nanoseconds wall) {
  using Revisions = std::chrono::duration<std::int64_t, std::ratio<1, 10'000>>;
  const std::chrono::sys_time<std::chrono::nanoseconds> now(wall);
  if (now < kRevisionFloorBegin || now >= kRevisionFloorEnd) return 0;
  return std::chrono::floor<Revisions>(now - kRevisionFloorBegin).count();
}
