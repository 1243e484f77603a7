// What a client counts, as Prometheus' text. Safe from all threads.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "conclave/call_report.h"

namespace conclave::inline v1::internal {

// Returns name="value", with any bytes of `value` escaped.
std::string label(std::string_view name, std::string_view value);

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

// Counts durations, in seconds, in fixed buckets. Not thread-safe.
class Histogram {
 public:
  explicit Histogram(std::span<const double> bounds) : bounds_(bounds), counts_(bounds.size() + 1) {}

  void add(std::chrono::nanoseconds duration);
  void write(MetricsText& text, const std::string& labels) const;

 private:
  std::span<const double> bounds_;
  std::vector<std::uint64_t> counts_;  // the last one is above all bounds
  double sum_ = 0;
};

class Metrics {
 public:
  void finished(const CallReport& report);
  void session_lost() { ++sessions_lost_; }
  // `kind` and `result` are literals.
  void waited(std::string_view kind, std::string_view result, std::chrono::nanoseconds duration);
  void held(std::string_view kind, std::chrono::nanoseconds duration);
  void acquired(std::string_view kind);  // makes its count of losses appear, so that the first one is an increase
  void lost(std::string_view kind);
  void write(MetricsText& text) const;

 private:
  struct Calls {
    Calls();

    std::map<std::string_view, std::uint64_t> outcomes;  // by code
    std::uint64_t attempts = 0;
    Histogram durations;
  };

  mutable std::mutex mutex_;
  std::map<std::string_view, Calls> methods_;
  std::map<std::pair<std::string_view, std::string_view>, Histogram> waits_;
  std::map<std::string_view, Histogram> holds_;
  std::map<std::string_view, std::uint64_t> losses_;
  std::atomic<std::uint64_t> sessions_lost_{0};
};

}  // namespace conclave::inline v1::internal
