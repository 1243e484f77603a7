// One member's files in --backup-dir, which other members and other files may share.
//
//   backup-<member ID>-<number>-<history>-<UTC time>.snap   complete and verified; 0.2.0 wrote no history
//   backup-<member ID>-<history>.tmp                        being written
//
// The number orders the backups, so that a wrong clock cannot make the newest one look old. Within a history, each
// backup continues the data of the previous one, and only such backups replace each other. The history is the data
// directory's ID, with the low bits counting how often an older copy of that directory was started.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "base/disk.h"
#include "member/backup/backup_record.h"

namespace member {

class BackupDirectory {
 public:
  struct Entry {
    uint64_t member_id = 0;
    uint64_t number = 0;
    uint64_t history = 0;         // 0: unknown
    std::chrono::seconds time{};  // since 1970
  };

  BackupDirectory(Disk& disk, std::string path, uint64_t member_id, uint64_t directory_id, BackupRecord record);

  // Continues the data directory's latest history, unless its newest backup is missing from the record or is beyond
  // `last_index`, the end of the member's log when it started. Call it before the other functions, until it succeeds.
  Status choose_history(uint64_t last_index);
  // Creates the directory if needed, checks that files can be written in it, and removes an unfinished backup.
  Status prepare();
  Result<std::vector<Entry>> list() const;  // this history, oldest first
  // This member's backups of other histories, and all backups of IDs that are not in `members`.
  Result<size_t> count_other_histories(const std::vector<uint64_t>& members) const;
  int64_t highest_other_revision() const;  // in this member's readable backups of other histories; 0 without any
  std::string path_of(const Entry& entry) const;
  const std::string& temporary_path() const { return temporary_path_; }
  // Durably gives the temporary file, a backup at `revision`, its final name. Begins a new history if that file does
  // not continue the newest backup.
  Result<Entry> publish(std::chrono::seconds time, int64_t revision);
  Status prune(size_t keep);

 private:
  Result<std::vector<Entry>> list_all() const;
  uint64_t latest_history(const std::vector<Entry>& all) const;
  // Begins a new history unless data with this log index and revision continues the current one.
  Status check_history(uint64_t index, int64_t revision);
  Result<std::vector<std::string>> names() const;  // of list()

  Disk& disk_;
  const std::string path_;
  const uint64_t member_id_;
  BackupRecord record_;
  uint64_t history_;
  std::string temporary_path_;
};

}  // namespace member
