// Detects a wrong --data-dir or --wal-dir before the server writes anything.
#pragma once

#include "base/disk.h"
#include "config/options.h"

// Also refuses to bootstrap an empty cluster directly inside or above a data directory of Conclave or etcd.
Status check_directories(Disk& disk, const config::Options& options);

// Whether an earlier start or a restore has initialized --data-dir.
bool is_initialized(const config::Options& options);
