// Metrics and log lines about the work of the apply stage. Only that stage may call it.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "apply/applier.h"
#include "base/log_limit.h"
#include "base/world.h"
#include "member/runtime/activity.h"
#include "member/runtime/stage.h"
#include "metrics/registry.h"

namespace member {

class ApplyMeter {
 public:
  ApplyMeter(Clock& clock, metrics::Registry& registry, Activity& activity, Time slow_from);

  void set_paused(bool paused) { activity_.store_pause.set(paused, clock_.monotonic()); }

  // Enclose a batch or a slice of background work. The reports below refer to the latest one.
  void begin();
  void end() { activity_.apply.set(false, clock_.monotonic()); }

  void entry_executed(const char* operation, bool succeeded);  // `operation` is a string literal
  void batch_committed(std::span<const LogEntry> batch, const apply::Applied& applied);
  void compaction_slice(bool finished, int64_t revision);

 private:
  metrics::Histogram& duration_of(const char* operation, bool succeeded);

  Clock& clock_;
  metrics::Registry& registry_;
  Activity& activity_;
  const Time slow_from_;
  metrics::Histogram& commit_seconds_;
  metrics::Counter& slow_batches_;
  metrics::Histogram& compaction_pause_millis_;
  metrics::Histogram& compaction_total_millis_;
  metrics::Gauge& last_compaction_;
  std::map<std::pair<const char*, bool>, metrics::Histogram*> durations_;
  LogLimit log_limit_{10, std::chrono::seconds(1)};
  Time began_{};
  Time executed_until_{};
  Time slowest_entry_{};
  const char* slowest_operation_ = "";
  Time compaction_began_ = kWhenWoken;  // kWhenWoken: none is in progress
};

}  // namespace member
