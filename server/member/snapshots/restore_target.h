// The directories that a restore fills. It removes files there only if an unfinished restore wrote them.
#pragma once

#include "base/disk.h"
#include "member/runtime/options.h"

namespace member {

inline constexpr const char* kUnwrappedSnapshotName = "RESTORING.snap";

// Accepts absent or empty directories (false) and those of an interrupted restore (true). Only reads.
Result<bool> check_restore_target(Disk& disk, const Options& options);

// Leaves the marker. The caller holds the directory's lock.
Status remove_partial_restore(Disk& disk, const Options& options);

}  // namespace member
