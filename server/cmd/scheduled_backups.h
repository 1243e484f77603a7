// Runs the backup stage of --backup-dir on a thread that shutdown does not depend on.
#pragma once

#include <future>
#include <optional>

#include "config/options.h"
#include "member/backup/backups.h"
#include "member/runtime/stage_thread.h"

class ScheduledBackups {
 public:
  // Without --backup-dir, this and the other calls do nothing.
  Status open(const config::Options& options, World& world, member::Member& member, metrics::Registry& metrics);
  void start();
  void request_stop();
  // After request_stop(). False: the thread is blocked on the disk, and the process must exit without destructors.
  bool stopped();

 private:
  std::optional<member::Backups> backups_;
  std::optional<member::StageThread> thread_;
  std::future<void> stopping_;
};
