// A directory whose files change together. Below .conclave it holds:
//
//   files-N/   one complete, immutable set of files (a generation)
//   current    a link to the visible generation; replacing it switches all files at once
//   accepted   a link to the last generation that commit() confirmed
//   pending    exists from the start of a change until the program is known to have loaded `current`
//   prefix     the key prefix that the directory belongs to
//
// Errors throw Failure. One thread at a time.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "ctl/sync/directory.h"
#include "ctl/sync/file_links.h"
#include "ctl/sync/file_names.h"

namespace ctl {

class SyncedDirectory {
 public:
  // Creates and locks the directory, and rolls back a change that was interrupted.
  SyncedDirectory(const std::string& path, const std::string& prefix, mode_t file_mode);
  SyncedDirectory(const SyncedDirectory&) = delete;
  SyncedDirectory& operator=(const SyncedDirectory&) = delete;

  // Whether exactly these files are visible and committed. Throws if a foreign file is in the way of one.
  bool is_up_to_date(const SyncFiles& files) const;
  // Makes the files visible. Follow it with commit() or roll_back(), and with roll_back() if it throws.
  void show(const SyncFiles& files);
  // Confirms the visible files. The previous generation is kept for programs that are still reading it.
  void commit();
  // Makes the last committed files visible again. Returns false if there are none.
  bool roll_back();

 private:
  void claim(const std::string& prefix) const;
  std::vector<std::string> generations() const;
  SyncFiles read_generation(const std::optional<std::string>& generation) const;
  std::string write_generation(const SyncFiles& files) const;
  void switch_to(const std::optional<std::string>& generation) const;

  const mode_t file_mode_;
  const mode_t directory_mode_;
  const Directory root_;
  const Directory state_;
  const FileLinks links_;
};

}  // namespace ctl
