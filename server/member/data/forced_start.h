// Keeps a forgotten --force-new-cluster from splitting the rebuilt cluster at the member's next restart.
// The empty file <data-dir>/FORCED exists from a forced start until the next start without the flag.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "apply/members.h"
#include "base/disk.h"
#include "member/runtime/options.h"
#include "wal/wal.h"

namespace member {

std::string forced_marker_path(const std::string& data_dir);

// Calls `drop_others` if the flag is set, unless other members have joined since it last took effect.
Status apply_force_flag(Disk& disk, const Options& options, uint64_t own_id, const std::vector<apply::Member>& members,
                        const std::function<Status()>& drop_others);

// The entry to append to `log` that ends all client identities, or nothing if the cluster cannot have any. This member
// may lack acknowledged writes, whose repeats would be applied again. The identities must end after the log's unapplied
// entries, which need them.
std::optional<LogEntry> entry_ending_identities(const wal::WalContents& log, bool enabled_in_store);

}  // namespace member
