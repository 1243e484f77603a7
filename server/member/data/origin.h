// Keeps a copy of a data directory from joining the original's cluster. <data-dir>/ORIGIN records the cluster token and
// the peer hosts of the last start. A member that moves keeps its token; a copy in another deployment changes both.
#pragma once

#include <cstdint>
#include <vector>

#include "apply/members.h"
#include "base/disk.h"
#include "member/runtime/options.h"

namespace member {

// Fails with kFailedPrecondition if both differ from the record, unless the flags override that or force a new cluster,
// and with kDataLoss if the record is corrupt. Only reads.
Status check_origin(Disk& disk, const Options& options);

// The same for a directory without a record, judged by its stored membership. Succeeds if that proves nothing.
Status check_unrecorded_origin(Disk& disk, const Options& options, uint64_t cluster_id,
                               const std::vector<apply::Member>& members);

// Records the token and hosts of this start, if they are new. A full disk only causes a warning.
Status record_origin(Disk& disk, const Options& options);

}  // namespace member
