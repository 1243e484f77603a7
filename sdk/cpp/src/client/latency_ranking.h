// Finds a faster member when the one in use is slow, for example because of its disk.
//
// Status requests do not show such slowness, so the client measures its own small calls: it uses each other member for
// a moment, and then settles. It has no clock and no mutex.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "runtime/clock.h"

namespace conclave::inline v1::internal {

class LatencyRanking {
 public:
  struct Decision {
    std::optional<std::size_t> move_to = std::nullopt;
    std::optional<std::size_t> left = std::nullopt;  // the comparison has ended, and this member is much slower
  };

  // Takes a successful call. `healthy` has a bit for each endpoint that may be used.
  Decision record(std::size_t endpoint, TimePoint sent_at, TimePoint now, std::uint64_t healthy, std::uint64_t random);
  // Whether the client should not move to `endpoint` for another reason, such as that it leads.
  bool avoids(std::size_t endpoint, TimePoint now) const;

 private:
  using Duration = BootClock::duration;

  // Consecutive calls to one member.
  struct Window {
    std::size_t endpoint = 0;
    TimePoint began_at{};
    int calls = 0;
    Duration total{};
    Duration longest{};
  };

  Decision compare(std::size_t endpoint, Duration latency, TimePoint now, std::uint64_t healthy, std::uint64_t random);

  Window window_;
  std::optional<std::size_t> slow_;           // the endpoint of the last window, if that was slow
  std::map<std::size_t, Duration> compared_;  // empty unless a comparison is in progress
  std::size_t origin_ = 0;                    // where it began
  TimePoint compared_at_{};                   // the end of the last one
  Duration settled_{};                        // the latency that it achieved
  std::map<std::size_t, TimePoint> avoided_until_;
};

}  // namespace conclave::inline v1::internal
