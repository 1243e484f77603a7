// Detects that a running member's files were deleted, moved or replaced. Writes to an unlinked file still succeed, so
// the member would otherwise keep acknowledging writes that no restart can find.
#pragma once

#include <sys/types.h>

#include <map>
#include <string>
#include <utility>

#include "base/disk.h"
#include "member/runtime/options.h"

class DataGuard {
 public:
  DataGuard(Disk& disk, member::Options options) : disk_(disk), options_(std::move(options)) {}

  // The first call, right after the member is opened, records which files it uses. Errors that do not prove a file to
  // be gone, such as a lack of descriptors, are ignored.
  Status check();

 private:
  using Identities = std::map<std::string, std::pair<dev_t, ino_t>>;  // by path

  static Status check_file(const std::string& path, Identities& known);
  Status check_store();
  Status check_log();

  Disk& disk_;
  const member::Options options_;
  Identities fixed_files_;
  std::string store_directory_;
  Identities store_files_;
  std::string newest_segment_;
  Identities segment_file_;
};
