// Runs the backup stage of --backup-dir on a thread that shutdown does not depend on.
#pragma once

#include <future>
#include <optional>

#include "config/options.h"
#include "member/backup/backups.h"
#include "member/runtime/stage_thread.h"

class ScheduledBackups {
 public:
  // Call it before the member starts. With `required`, an unusable directory is an error. Otherwise only the backup
  // thread touches the directory, and retries. Without --backup-dir, the other calls do nothing.
  Status open(const config::Options& options, World& world, member::Member& member, metrics::Registry& metrics,
              bool required);
  void start();
  // True until the metrics describe the directory, or the first attempt to read it has failed.
  bool is_opening() const { return backups_ && !backups_->tried_to_open(); }
  void request_stop();
  // After request_stop(). False: the thread is blocked on the disk, and the process must exit without destructors.
  bool stopped();

 private:
  std::optional<member::Backups> backups_;
  std::optional<member::StageThread> thread_;
  std::future<void> stopping_;
};
