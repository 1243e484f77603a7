#include "member/data/forced_start.h"

#include <algorithm>

#include "base/log.h"

namespace member {

std::string forced_marker_path(const std::string& data_dir) { return data_dir + "/FORCED"; }

Status apply_force_flag(Disk& disk, const Options& options, uint64_t own_id, const std::vector<apply::Member>& members,
                        const std::function<Status()>& drop_others) {
  const std::string marker = forced_marker_path(options.data_dir);
  TRY_ASSIGN(const bool was_forced, disk.exists(marker));
  if (!options.force_new_cluster) return was_forced ? disk.remove(marker) : Status();
  const auto has_joined = [own_id](const apply::Member& other) { return other.id != own_id && !other.name.empty(); };
  if (was_forced && std::ranges::any_of(members, has_joined)) {
    log_error(
        "ignoring --force-new-cluster, because members have joined since it took effect; remove it. To drop them too, "
        "start once without it, then with it");
    return {};
  }
  TRY(drop_others());
  TRY(disk.open(marker, OpenMode::kCreate));
  return disk.sync_directory(options.data_dir);
}

}  // namespace member
