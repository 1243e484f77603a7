#include "client/gauges.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace conclave::inline v1::internal {

void Readings::add(const Gauge& gauge, const std::string& labels, double value) {
  Family& family = families_[gauge.name];
  family.gauge = &gauge;
  const auto [entry, is_new] = family.by_labels.try_emplace(labels, value);
  if (is_new) return;
  double& merged = entry->second;
  if (gauge.merge == Gauge::Merge::kSum) {
    merged += value;
  } else {
    merged = gauge.merge == Gauge::Merge::kMin ? std::min(merged, value) : std::max(merged, value);
  }
}

void Readings::add_seconds(const Gauge& gauge, const std::string& labels, std::chrono::milliseconds time) {
  const bool infinite = time == std::chrono::milliseconds::max();
  add(gauge, labels, infinite ? std::numeric_limits<double>::infinity() : std::chrono::duration<double>(time).count());
}

void Readings::write(MetricsText& text) const {
  for (const auto& [name, family] : families_) {
    text.family(name, name.ends_with("_total") ? "counter" : "gauge", family.gauge->help);
    for (const auto& [labels, value] : family.by_labels) text.sample(labels, value);
  }
}

std::shared_ptr<void> Gauges::add(Source source) {
  const MutexGuard lock(mutex_);
  return {nullptr, [this, entry = sources_.insert(sources_.end(), std::move(source))](std::nullptr_t) {
            const MutexGuard erasing(mutex_);
            sources_.erase(entry);
          }};
}

void Gauges::write(MetricsText& text) const {
  std::list<Source> sources;
  {
    const MutexGuard lock(mutex_);
    sources = sources_;
  }
  Readings readings;
  for (const Source& source : sources) source(readings);
  readings.write(text);
}

}  // namespace conclave::inline v1::internal
