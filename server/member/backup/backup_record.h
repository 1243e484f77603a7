// The file BACKUPS in the data directory, which names the backups that this directory's data continues. It is copied
// with the data, so an older copy does not name the backups that were written later. See docs/internals/format.md.
#pragma once

#include <string>
#include <vector>

#include "base/disk.h"

namespace member {

// Errors are logged, not returned: a name that is lost only keeps a backup from being pruned. One thread at a time.
class BackupRecord {
 public:
  // Reads the file, or creates an empty one. Call it at every start, also without --backup-dir, before the log grows.
  static BackupRecord open(Disk& disk, const std::string& data_dir);

  // True if open() found no file and replace() has not been called. Release 0.3.0 kept no record.
  bool is_unknown() const { return unknown_; }
  bool contains(const std::string& name) const;
  void replace(std::vector<std::string> names);

 private:
  BackupRecord(Disk& disk, std::string path) : disk_(disk), path_(std::move(path)) {}
  Status read();
  void write() const;

  Disk& disk_;
  std::string path_;
  std::vector<std::string> names_;
  bool unknown_ = false;
};

}  // namespace member
