#include "member/data/forced_start.h"

#include <algorithm>

#include "apply/entry_version.h"
#include "apply/shape.h"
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

std::optional<LogEntry> entry_ending_identities(const wal::WalContents& log, bool enabled_in_store) {
  const auto changes_clients = [](const LogEntry& logged) {
    conclavepb::Entry entry;
    return logged.type == EntryType::kCommand && apply::parse_nested(*logged.data, &entry) && entry.has_client_change();
  };
  if (!enabled_in_store && std::ranges::none_of(log.entries, changes_clients)) return std::nullopt;
  conclavepb::Entry ending;
  ending.set_internal(true);
  ending.mutable_client_change()->set_kind(conclavepb::ClientChange::END_ALL);
  ending.set_version(apply::version_of(ending));
  return LogEntry{.index = log.last_index() + 1,
                  .term = log.entries.empty() ? log.base_term : log.entries.back().term,
                  .type = EntryType::kCommand,
                  .data = std::make_shared<const Bytes>(ending.SerializeAsString())};
}

}  // namespace member
