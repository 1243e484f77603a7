#include "member/snapshots/restore_target.h"

#include "member/data/data_folder.h"
#include "member/data/log_binding.h"
#include "wal/replay.h"

namespace member {
namespace {

// Whether the log in `directory` has no entries and was created for `data_dir`.
Result<bool> is_log_of_restore(Disk& disk, const std::string& data_dir, const std::string& directory) {
  TRY_ASSIGN(const auto salt, wal::Wal::read_salt(disk, directory));
  TRY_ASSIGN(const auto recorded, read_log_id(disk, data_dir));
  if (!salt || (salt != recorded && directory != data_dir + "/wal")) return false;
  TRY_ASSIGN(const wal::Replayed log, wal::replay(disk, directory));
  return log.contents.last_index() <= kFoundingIndex;
}

Status check_holds_no_data(Disk& disk, const std::string& data_dir) {
  TRY_ASSIGN(const bool exists, disk.exists(data_dir));
  if (!exists) return {};
  TRY_ASSIGN(const auto names, disk.list(data_dir));
  for (const std::string& name : names) {
    if (name == "lost+found" || name == "LOCK" || name == "fixtures") continue;  // a refused start leaves the last two
    return ::fail(Code::kFailedPrecondition, "data-dir \"" + data_dir +
                                                 "\" not empty or could not be read: it contains \"" + name +
                                                 "\"; move the directory aside, or choose another --data-dir");
  }
  return {};
}

}  // namespace

Result<bool> check_restore_target(Disk& disk, const Options& options) {
  TRY_ASSIGN(const bool interrupted, disk.exists(restore_marker_path(options.data_dir)));
  if (!interrupted) TRY(check_holds_no_data(disk, options.data_dir));
  // The marker alone proves nothing: the old data may have been moved back beside it.
  for (const std::string& directory : {options.data_dir + "/wal", wal_folder(options)}) {
    TRY_ASSIGN(const bool has_log, wal::Wal::exists(disk, directory));
    TRY_ASSIGN(const bool is_own, is_log_of_restore(disk, options.data_dir, directory));
    if (has_log && !is_own) {
      return ::fail(Code::kFailedPrecondition, directory +
                                                   " already holds a member's Raft log. A restore creates a new log: "
                                                   "move the old one aside together with its data directory");
    }
  }
  return interrupted;
}

Status remove_partial_restore(Disk& disk, const Options& options) {
  const std::string& data_dir = options.data_dir;
  // The log goes first, while LOG_ID still identifies it. --wal-dir may hold unrelated files.
  const std::string log_directory = wal_folder(options);
  TRY_ASSIGN(const bool has_own_log, is_log_of_restore(disk, data_dir, log_directory));
  if (has_own_log) {
    TRY_ASSIGN(const auto names, disk.list(log_directory));
    for (const std::string& name : names) {
      if (wal::parse_file_name(name)) TRY(disk.remove(log_directory + "/" + name));
    }
    TRY(disk.sync_directory(log_directory));
  }
  TRY_ASSIGN(const auto names, disk.list(data_dir));
  for (const std::string& name : names) {
    if (name == "store" || name == "wal") TRY(disk.remove_directory(data_dir + "/" + name));
    for (const std::string file : {kUnwrappedSnapshotName, "CURRENT", "FOLDER", "LOG_ID"}) {
      if (name == file || name == file + ".new") TRY(disk.remove(data_dir + "/" + name));
    }
  }
  return disk.sync_directory(data_dir);
}

}  // namespace member
