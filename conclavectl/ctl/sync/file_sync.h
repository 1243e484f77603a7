// Applies sets of keys to a directory and runs the reload command, as the `bind` and `recheck` functions of a reloader.
#pragma once

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/config_set.h"
#include "ctl/output/failure.h"
#include "ctl/sync/reload_command.h"
#include "ctl/sync/retry_plan.h"
#include "ctl/sync/synced_directory.h"

namespace ctl {

// One thread at a time.
class FileSync {
 public:
  struct Options {
    std::string prefix;
    std::vector<std::string> inherits;
    std::string path;
    std::optional<ReloadCommand> command;
    mode_t mode;
    bool decrypts;
    bool allow_empty;
    bool once;  // no retry will follow
  };

  explicit FileSync(Options options);  // throws Failure if the directory is unusable

  // Fails with kUnavailable if the set is to be retried.
  conclave::Result<bool> apply(const conclave::ConfigSet& set);
  Exit rejection_code() const { return exit_code_; }
  // Call it once a second. Restores a directory that is gone. Returns whether apply() must run again, as after a
  // failure or the loss of a link.
  bool recheck();

 private:
  tl::unexpected<conclave::Error> reject(const Failure& failure, bool retried);
  void follow_path();
  conclave::Result<bool> update(const SyncFiles& files, conclave::Revision revision);
  conclave::Status load_visible_files(bool quiet, bool is_plain);
  bool restore_previous_files(bool quiet);

  const Options options_;
  std::unique_ptr<SyncedDirectory> directory_;  // null while the path is unusable
  std::optional<SyncFiles> accepted_;           // the last files that the program accepted
  RetryPlan retries_;
  int checks_while_gone_ = 0;
  bool announced_ = false;  // a success has been logged
  Exit exit_code_ = Exit::kError;
};

}  // namespace ctl
