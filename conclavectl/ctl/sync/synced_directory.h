// A directory whose files change together. Below .conclave it holds:
//
//   files-N/   one complete, immutable set of files (a generation)
//   current    a link to the visible generation; replacing it switches all files at once
//   accepted   a link to the last generation that the program accepted
//   pending    exists from the start of a change until the program is known to have loaded `current`
//   inherits   with --inherits: those prefixes, one per line
//   decrypted  exists while a generation may hold decrypted values
//   layers     with --inherits: the reloader's cache file, which shows at the next start whether a layer is lost
//   prefix     the key prefix that the directory belongs to
//
// Errors throw Failure. One thread at a time.
#pragma once

#include <sys/types.h>

#include <initializer_list>
#include <optional>
#include <string>
#include <vector>

#include "ctl/sync/directory.h"
#include "ctl/sync/file_links.h"
#include "ctl/sync/file_names.h"

namespace ctl {

// The mode that an earlier sync gave the files in `path`. For a new directory, only the owner has access.
mode_t existing_file_mode(const std::string& path);

class SyncedDirectory {
 public:
  // Creates and locks the directory, and rolls back a change that was interrupted. Throws if the directory holds
  // the files of another prefix, or of a layer that is not in `inherits`.
  SyncedDirectory(std::string path, std::string prefix, std::vector<std::string> inherits, mode_t file_mode);
  SyncedDirectory(const SyncedDirectory&) = delete;
  SyncedDirectory& operator=(const SyncedDirectory&) = delete;

  bool is_at_its_path() const;  // false once the directory has been moved, replaced or deleted
  bool is_pending() const;
  bool has_links(const SyncFiles& files) const;  // false once a link has been deleted or replaced
  SyncFiles visible_files() const;
  SyncFiles accepted_files() const;
  // Whether exactly these files are visible. Throws if a foreign file is in the way of one.
  bool shows(const SyncFiles& files) const;

  void claim() const;           // records the prefix and the layers
  void mark_decrypted() const;  // records that files may hold secrets; call it before they are written
  // Makes the files visible and pending. If that fails, it rolls back and throws. The previous generation is kept for
  // programs that are still reading it.
  void show(const SyncFiles& files);
  void accept();  // makes the visible files the accepted ones
  // Deletes the previous generation if it may hold a removed secret: if it has a file that is gone, or after
  // mark_decrypted() in any case, because a secret can be part of a merged document.
  void remove_old_secrets() const;
  // accept() and remove_old_secrets(); the files are then no longer pending. `is_plain`: they are known to hold no
  // secret, which ends the mark.
  void commit(bool is_plain);
  // Returns to the accepted files or, if there are none, to those before show(). Returns false if there were none.
  bool roll_back();

 private:
  std::optional<std::string> read_record(const std::string& name) const;
  void write_record(const std::string& name, const std::string& content) const;
  void check_owner() const;
  void adopt_mode();
  void update_subdirectory_modes(const SyncFiles& files) const;
  void keep_generations(std::initializer_list<std::optional<std::string>> kept) const;
  std::vector<std::string> generations() const;
  SyncFiles read_generation(const std::optional<std::string>& generation) const;
  std::string write_generation(const SyncFiles& files) const;
  void switch_to(const std::optional<std::string>& generation) const;

  const std::string path_;
  const std::string prefix_;
  const std::vector<std::string> inherits_;
  const mode_t file_mode_;
  const mode_t directory_mode_;
  const Directory root_;
  const Directory state_;
  const FileLinks links_;
  std::optional<std::string> shown_before_;  // the generation that the last show() replaced
  bool mode_changed_ = false;                // an earlier sync created directories with another mode
};

}  // namespace ctl
