#include "member/stages/apply_meter.h"

#include <algorithm>

#include "base/log.h"

namespace member {

using metrics::exponential_buckets;
using metrics::to_millis;
using metrics::to_seconds;

ApplyMeter::ApplyMeter(Clock& clock, metrics::Registry& registry, Activity& activity, Time slow_from)
    : clock_(clock),
      registry_(registry),
      activity_(activity),
      slow_from_(slow_from),
      commit_seconds_(registry.histogram("etcd_disk_backend_commit_duration_seconds",
                                         "The latency of applying and committing a batch of entries to the store.",
                                         exponential_buckets(0.001, 2, 14))),
      slow_batches_(registry.counter("etcd_server_slow_apply_total",
                                     "Batches of entries that took longer than --warning-apply-duration.")),
      compaction_pause_millis_(registry.histogram("etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
                                                  "Time for which a slice of a compaction delayed writes.",
                                                  exponential_buckets(1, 2, 13))),
      compaction_total_millis_(registry.histogram("etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
                                                  "Time from the first to the last slice of a compaction.",
                                                  exponential_buckets(100, 2, 14))),
      last_compaction_(registry.level("etcd_debugging_mvcc_db_compaction_last",
                                      "Unix time at which the last compaction finished; 0 if none since the start.")) {
  duration_of("Put", true);  // so that the metric exists before the first write
}

metrics::Histogram& ApplyMeter::duration_of(const char* operation, bool succeeded) {
  metrics::Histogram*& histogram = durations_[{operation, succeeded}];
  if (histogram == nullptr) {
    histogram = &registry_.histogram("etcd_server_apply_duration_seconds",
                                     "Time to execute a log entry, without the commit of its batch.",
                                     exponential_buckets(0.0001, 2, 20),
                                     {{"op", operation}, {"success", succeeded ? "true" : "false"}, {"version", "v3"}});
  }
  return *histogram;
}

void ApplyMeter::begin() {
  began_ = executed_until_ = clock_.monotonic();
  slowest_entry_ = Time(-1);
  activity_.apply.set(true, began_);
}

void ApplyMeter::entry_executed(const char* operation, bool succeeded) {
  const Time now = clock_.monotonic();
  const Time took = now - std::exchange(executed_until_, now);
  duration_of(operation, succeeded).observe(to_seconds(took));
  if (took <= slowest_entry_) return;
  slowest_entry_ = took;
  slowest_operation_ = operation;
}

void ApplyMeter::batch_committed(std::span<const LogEntry> batch, const apply::Applied& applied) {
  const Time now = clock_.monotonic();
  commit_seconds_.observe(to_seconds(now - began_));
  const bool slow = now - began_ > slow_from_;
  if (slow) slow_batches_.add();
  const auto dropped = slow ? log_limit_.admit(now) : std::nullopt;
  if (!dropped && !log_enabled(LogLevel::kDebug)) return;
  size_t bytes = 0;
  for (const LogEntry& entry : batch) bytes += entry.data->size();
  log(dropped ? LogLevel::kWarn : LogLevel::kDebug, dropped ? "slow apply" : "applied entries",
      {{"last_index", batch.back().index},
       {"entries", batch.size()},
       {"bytes", bytes},
       {"took_ms", to_millis(now - began_)},
       {"execute_ms", to_millis(executed_until_ - began_)},
       {"commit_ms", to_millis(now - executed_until_)},
       {"slowest_op", slowest_operation_},
       {"slowest_op_ms", to_millis(slowest_entry_)},
       {"lines_dropped", dropped.value_or(0)}});
  for (const apply::LeaseChange& change : applied.leases) {
    if (change.expired) log_debug("lease expired", {{"lease", change.id}});
  }
}

void ApplyMeter::compaction_slice(bool finished, int64_t revision) {
  const Time now = clock_.monotonic();
  compaction_pause_millis_.observe(to_millis(now - began_));
  compaction_began_ = std::min(compaction_began_, began_);
  if (!finished) return;
  const double took = to_millis(now - std::exchange(compaction_began_, kWhenWoken));
  compaction_total_millis_.observe(took);
  last_compaction_.set(to_seconds(std::chrono::floor<std::chrono::seconds>(clock_.wall())));
  log_debug("compaction finished", {{"revision", revision}, {"took_ms", took}});
}

}  // namespace member
