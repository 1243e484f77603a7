// Samples the members' request rate and latency in the background, for the console's charts.
#pragma once

#include <absl/synchronization/mutex.h>
#include <absl/synchronization/notification.h>

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <thread>

#include "ctl/doctor/survey.h"
#include "ctl/output/json.h"
#include "ctl/overview/roster.h"

namespace ctl {

// Uses only /metrics and /health, which need no login. Thread-safe.
class TrafficSampler {
 public:
  // Samples the members of `roster`, and records their responses in it.
  TrafficSampler(const conclave::ClientOptions& options, Roster& roster);
  ~TrafficSampler();
  TrafficSampler(const TrafficSampler&) = delete;
  TrafficSampler& operator=(const TrafficSampler&) = delete;

  Json columns() const;

 private:
  // One member's cumulative counters.
  struct Reading {
    std::chrono::steady_clock::time_point time = {};
    double requests = 0;
    Buckets latency = {};  // empty without --metrics=extensive
    std::optional<double> probe_seconds = std::nullopt;
  };
  struct Point {
    std::int64_t time_ms = 0;
    std::optional<double> rate = std::nullopt;
    std::optional<double> p50_seconds = std::nullopt;
    std::optional<double> p99_seconds = std::nullopt;
  };

  std::optional<Reading> read_member(const std::string& endpoint);
  void sample();

  MemberConnections connections_;
  Roster& roster_;
  std::map<std::string, Reading> previous_;  // these two belong to the sampling thread
  std::deque<double> probes_;
  mutable absl::Mutex mutex_;
  std::deque<Point> points_ ABSL_GUARDED_BY(mutex_);
  bool from_requests_ ABSL_GUARDED_BY(mutex_) = false;
  absl::Notification stop_;
  std::thread thread_;
};

}  // namespace ctl
