// Finds a faster member when the one in use is slow, for example because of its disk.
//
// Status requests do not show such slowness, so the client measures its own small calls: it uses each other member for
// a moment, and then settles. Reads are compared with reads, and writes with writes. It has no clock and no mutex.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "runtime/clock.h"

namespace conclave::inline v1::internal {

class LatencyRanking {
 public:
  struct Sample {  // a successful call
    std::size_t endpoint = 0;
    bool write = false;
    TimePoint sent_at{};
  };
  struct Decision {
    std::optional<std::size_t> move_to = std::nullopt;
    std::optional<std::size_t> left = std::nullopt;  // the comparison has ended, and this member is much slower
  };

  // `healthy` has a bit for each endpoint that may be used.
  Decision record(const Sample& call, TimePoint now, std::uint64_t healthy, std::uint64_t random);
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
  struct Series {  // of the reads, or of the writes
    Window window;
    std::optional<std::size_t> slow;  // the endpoint of the last window, if that was slow
    Duration settled{};               // the latency that the last comparison achieved
  };
  struct Comparison {
    bool of_writes = false;
    std::size_t origin = 0;
    std::uint64_t visited = 0;
    TimePoint abandon_at{};                          // if no window is complete by then
    std::map<std::size_t, Duration> latencies = {};  // a member that responds to no call has none
  };

  Decision conclude(const Comparison& done, TimePoint now);

  std::array<Series, 2> series_;
  std::optional<Comparison> comparison_;
  TimePoint next_comparison_{};  // unless the latency rises
  Duration interval_{};          // before that; it grows while comparisons find no faster member
  std::map<std::size_t, TimePoint> avoided_until_;
};

}  // namespace conclave::inline v1::internal
