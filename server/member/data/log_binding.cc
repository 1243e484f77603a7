#include "member/data/log_binding.h"

#include "base/advice.h"
#include "base/log.h"
#include "base/text.h"
#include "member/data/data_folder.h"
#include "member/data/generation.h"
#include "member/data/snapshot_files.h"

namespace member {
namespace {

// Whether a file exists that an interrupted initialization cannot have left.
Result<bool> shows_earlier_use(Disk& disk, const Options& options) {
  TRY_ASSIGN(const auto snapshots, list_snapshots(disk, options.data_dir));
  TRY_ASSIGN(const auto current, read_current(disk, options.data_dir));
  if (!snapshots.empty() || current.value_or(Generation()) != Generation()) return true;
  TRY_ASSIGN(const bool has_store, disk.exists(options.data_dir + "/store"));
  if (!has_store) return current.has_value();
  TRY_ASSIGN(const auto names, disk.list(options.data_dir + "/store"));
  for (const std::string& name : names) {
    if (Generation::parse(name).value_or(Generation()) != Generation()) return true;
  }
  return false;
}

}  // namespace

Result<std::optional<uint64_t>> read_log_id(Disk& disk, const std::string& data_dir) {
  return read_number(disk, data_dir + "/LOG_ID", "Make sure that --wal-dir is right, then remove the file");
}

Status write_log_id(Disk& disk, const std::string& data_dir, uint64_t salt) {
  return write_line(disk, data_dir + "/LOG_ID", current_line(hex_text(salt)));
}

Status bind_log(Disk& disk, const Options& options) {
  TRY_ASSIGN(const auto recorded, read_log_id(disk, options.data_dir));
  TRY_ASSIGN(const auto salt, wal::Wal::read_salt(disk, wal_folder(options)));
  if (recorded || !salt) return {};
  Status written = write_log_id(disk, options.data_dir, *salt);
  if (written || written.error().code != Code::kResourceExhausted) return written;
  log_warn("cannot record the Raft log's ID; the next start tries again", {{"error", written.error().message}});
  return {};
}

Status check_log_binding(Disk& disk, const Options& options) {
  TRY_ASSIGN(const auto recorded, read_log_id(disk, options.data_dir));
  TRY_ASSIGN(const bool has_log, wal::Wal::exists(disk, wal_folder(options)));
  if (has_log) {
    TRY_ASSIGN(const auto salt, wal::Wal::read_salt(disk, wal_folder(options)));
    if (recorded && salt && recorded != salt) return foreign_log(options);
    TRY_ASSIGN(const bool has_store, disk.exists(options.data_dir + "/store"));
    if (has_store) return {};
    return ::fail(Code::kFailedPrecondition,
                  wal_folder(options) + " holds a Raft log, but " + options.data_dir +
                      " has no store. Correct --data-dir or --wal-dir. If the store is lost, move the log aside, then "
                      "replace this member or restore a snapshot");
  }
  const std::string inside = options.data_dir + "/wal";
  TRY_ASSIGN(const bool has_log_inside, wal::Wal::exists(disk, inside));
  if (has_log_inside) {
    return ::fail(Code::kFailedPrecondition, options.wal_dir + ": no Raft log found, but there is one in " + inside +
                                                 ". Correct or remove --wal-dir, or move the log's files there");
  }
  TRY_ASSIGN(const bool used, shows_earlier_use(disk, options));
  if (recorded || used) return missing_log(options);
  return {};
}

Result<std::unique_ptr<FileLock>> lock_log_directory(Disk& disk, const Options& options) {
  if (options.wal_dir.empty()) return nullptr;
  auto lock = disk.lock(options.wal_dir + "/LOG_LOCK");  // not LOCK, because this may be the data directory
  if (lock || lock.error().code != Code::kUnavailable) return lock;
  return ::fail(Code::kUnavailable, options.wal_dir +
                                        ": another conclave server is using this Raft log. Stop it, or give this one "
                                        "another --wal-dir");
}

tl::unexpected<Error> missing_log(const Options& options) {
  return ::fail(Code::kFailedPrecondition,
                wal_folder(options) + ": no Raft log found, but " + options.data_dir +
                    " holds a member's data. Correct --wal-dir if the log still exists. " CONCLAVE_RECOVERY_ADVICE);
}

tl::unexpected<Error> foreign_log(const Options& options) {
  return ::fail(Code::kFailedPrecondition,
                wal_folder(options) + ": the Raft log belongs to another data directory than " + options.data_dir +
                    ". Correct --wal-dir or --data-dir. A restore creates a new log, in its --wal-dir or else in " +
                    options.data_dir + "/wal; move the old one aside");
}

}  // namespace member
