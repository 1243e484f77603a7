// Metrics about the reads and maintenance calls that a member serves. Any thread.
#pragma once

#include "metrics/registry.h"

namespace member {

struct RequestMeters {
  metrics::Registry& registry;
  metrics::Counter& read_indexes_failed = registry.counter("etcd_server_read_indexes_failed_total",
                                                           "Linearizable reads that could not obtain a read index.");
  metrics::Counter& slow_read_indexes = registry.counter(
      "etcd_server_slow_read_indexes_total", "Linearizable reads that waited for more than an election timeout.");
  metrics::Histogram& defragmentation_seconds =
      registry.histogram("etcd_disk_backend_defrag_duration_seconds", "Duration of successful defragmentations.",
                         metrics::exponential_buckets(0.1, 2, 13));
  metrics::Gauge& defragmenting = registry.level("etcd_disk_defrag_inflight", "1 during a defragmentation.");
  metrics::Histogram& snapshot_seconds = registry.histogram("etcd_disk_backend_snapshot_duration_seconds",
                                                            "Time to create a snapshot for a client or a backup.",
                                                            metrics::exponential_buckets(0.01, 2, 17));
};

}  // namespace member
