#pragma once

#include "member/runtime/options.h"
#include "metrics/registry.h"

// Adds the free space of the file systems that hold the data directory and the Raft log.
void add_disk_metrics(metrics::Registry& registry, const member::Options& options);
