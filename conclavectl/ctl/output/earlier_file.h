// Protects a saved file from a scheduled save of a cluster that has lost data.
#pragma once

#include <cstdint>
#include <string>

#include "base/revision_floor.h"
#include "ctl/output/atomic_file.h"

namespace ctl {

// Keeps the previous contents of `file`, which have the revision `previous` (0: unknown), if the store may lack some
// of them: its revision is lower, or has made the jump of a recovery. Returns whether it did.
inline bool keep_if_store_lost_writes(const AtomicFile& file, std::int64_t previous, std::int64_t store) {
  // A recovery since the file was saved has taken the revision past this floor. Writes alone do that only if the file
  // is from shortly after an earlier recovery, and then one file too many is kept.
  const std::int64_t floor = revision_floor(file.previous_time());
  // A jump without a floor begins at the backup's revision, which may be below the file's.
  const bool jumped = store - previous >= kRevisionJumpWithoutClock / 2;
  const bool recovered = previous > 0 && ((previous < floor && floor <= store) || jumped);
  if (previous <= store && !recovered) return false;
  file.keep_previous(std::string(recovered ? "the store was recovered and is" : "the store is") + " at revision " +
                     std::to_string(store) + ", but the file had revision " + std::to_string(previous));
  return true;
}

}  // namespace ctl
