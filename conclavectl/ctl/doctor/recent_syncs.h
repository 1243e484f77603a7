// Finds the durations of the members' recent WAL syncs in their metrics.
#pragma once

#include <absl/synchronization/mutex.h>

#include <chrono>
#include <deque>
#include <optional>
#include <string>

#include "ctl/doctor/metrics_page.h"

namespace ctl {

// etcd and Conclave up to 0.4.0 report only totals since their start, so this keeps their readings of the last 10 s.
// Thread-safe.
class RecentSyncs {
 public:
  // Returns the recent syncs of the member that has just sent `page`, or nothing if that takes a second reading.
  std::optional<Buckets> read(const std::string& endpoint, const MetricsPage& page);

 private:
  struct Reading {
    std::string endpoint;
    std::optional<double> process_start;
    std::chrono::steady_clock::time_point time;
    Buckets totals;
  };

  absl::Mutex mutex_;
  std::deque<Reading> readings_ ABSL_GUARDED_BY(mutex_);  // oldest first
};

}  // namespace ctl
