// One member's files in --backup-dir, which other members and other files may share.
//
//   backup-<member ID>-<number>-<UTC time>.snap   complete and verified
//   backup-<member ID>.tmp                        being written
//
// The number orders the backups, so that a wrong clock cannot make the newest one look old.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/disk.h"

namespace member {

class BackupDirectory {
 public:
  struct Entry {
    uint64_t number = 0;
    std::chrono::seconds time{};  // since 1970
  };

  BackupDirectory(Disk& disk, std::string path, uint64_t member_id);

  // Creates the directory if needed, checks that files can be written in it, and removes an unfinished backup.
  Status prepare();
  Result<std::vector<Entry>> list() const;  // oldest first
  std::string path_of(const Entry& entry) const { return path_ + "/" + name_of(entry); }
  std::string temporary_path() const { return path_ + "/" + prefix_ + ".tmp"; }
  // Durably gives the temporary file its final name.
  Result<Entry> publish(std::chrono::seconds time);
  Status prune(size_t keep);

 private:
  std::string name_of(const Entry& entry) const;
  std::optional<Entry> parse(const std::string& name) const;

  Disk& disk_;
  const std::string path_;
  const std::string prefix_;
};

}  // namespace member
