// What a client counts, as Prometheus' text. Safe from all threads.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "conclave/call_report.h"

namespace conclave::inline v1::internal {

// Writes one family after the other: its head, then its samples.
class MetricsText {
 public:
  void family(std::string_view name, std::string_view type, std::string_view help);
  // `labels` as they stand between the braces, perhaps empty.
  void sample(std::string_view labels, double value, std::string_view suffix = {});
  std::string take() { return std::move(text_); }

 private:
  std::string name_;
  std::string text_;
};

class Metrics {
 public:
  void finished(const CallReport& report);
  void session_lost() { ++sessions_lost_; }
  void write(MetricsText& text) const;

 private:
  static constexpr std::array<double, 14> kBucketSeconds{0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05,
                                                         0.1,    0.25,  0.5,    1,     2.5,  5,     10};
  struct Method {
    std::map<std::string_view, std::uint64_t> outcomes;  // by code
    std::uint64_t attempts = 0;
    std::array<std::uint64_t, kBucketSeconds.size() + 1> buckets{};  // the last: longer than all
    double seconds = 0;
  };

  mutable std::mutex mutex_;
  std::map<std::string_view, Method> methods_;
  std::atomic<std::uint64_t> sessions_lost_{0};
};

}  // namespace conclave::inline v1::internal
