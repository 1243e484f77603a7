// The metrics of a client's live objects, which are read from them when the metrics are requested.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "client/metrics.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

// Describes one metric. It must have static storage.
struct Gauge {
  enum class Merge : std::uint8_t { kSum, kMin, kMax };

  std::string_view name;  // it is a counter if this ends in _total
  Merge merge;            // of objects that have the same labels
  std::string_view help;
};

// The values of one request.
class Readings {
 public:
  void add(const Gauge& gauge, const std::string& labels, double value);
  void add_seconds(const Gauge& gauge, const std::string& labels, std::chrono::milliseconds time);  // max(): infinite
  void write(MetricsText& text) const;

 private:
  struct Family {
    const Gauge* gauge = nullptr;
    std::map<std::string, double> by_labels;
  };
  std::map<std::string_view, Family> families_;
};

// Thread-safe.
class Gauges {
 public:
  using Source = std::function<void(Readings&)>;

  // `source` is read until the result is destroyed, which must precede the end of the client's Core. It runs without a
  // lock, and perhaps once more afterwards.
  std::shared_ptr<void> add(Source source) CONCLAVE_EXCLUDES(mutex_);
  void write(MetricsText& text) const CONCLAVE_EXCLUDES(mutex_);

 private:
  mutable AnnotatedMutex mutex_;
  std::list<Source> sources_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace conclave::inline v1::internal
