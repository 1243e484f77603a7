// Tracks when a watch or a view was unable to follow the cluster. Not thread-safe.
#pragma once

#include <algorithm>
#include <chrono>

#include "runtime/clock.h"

namespace conclave::inline v1::internal {

constexpr std::chrono::seconds kStaleAfter{1};   // the routine replacement of a stream takes less
constexpr std::chrono::seconds kOutageAfter{3};  // a failover to another member or leader takes less

struct Outage {
  TimePoint begin = TimePoint::min();
  TimePoint end = TimePoint::min();
};

class Interruptions {
 public:
  void begin(TimePoint now) { since_ = std::min(since_, now); }
  void end(TimePoint now) {
    last_ = last_outage(now);
    since_ = kNever;
  }
  void merge(const Interruptions& other) {
    begin(other.since_);
    if (other.last_.end > last_.end) last_ = other.last_;
  }

  TimePoint since() const { return since_; }  // kNever unless one is in progress
  // An outage that is still in progress ends at `now`.
  Outage last_outage(TimePoint now) const { return since_ <= now - kOutageAfter ? Outage{since_, now} : last_; }
  std::chrono::milliseconds staleness(TimePoint now) const {
    if (since_ > now - kStaleAfter) return {};
    return std::chrono::duration_cast<std::chrono::milliseconds>(now - since_);
  }

 private:
  TimePoint since_ = kNever;
  Outage last_;
};

}  // namespace conclave::inline v1::internal
