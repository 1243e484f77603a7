#include "cmd/scheduled_backups.h"

#include "base/log.h"

namespace {

constexpr auto kBackupStopTimeout = std::chrono::milliseconds(100);

}  // namespace

Status ScheduledBackups::open(const config::Options& options, World& world, member::Member& member,
                              metrics::Registry& metrics, bool required) {
  auto record = member::BackupRecord::open(world.disk, options.data_dir);
  if (options.backup_dir.empty()) return {};
  member::Backups& backups = backups_.emplace(
      world, member, member::BackupOptions{options.backup_dir, options.backup_interval, options.backup_keep},
      std::move(record), metrics);
  if (required) TRY(backups.open());
  thread_.emplace(backups, world.clock);
  return {};
}

void ScheduledBackups::start() {
  if (thread_) thread_->start();
}

void ScheduledBackups::request_stop() {
  if (!thread_ || !backups_) return;
  stopping_ = std::async(std::launch::async, [&thread = *thread_, &backups = *backups_] {
    thread.stop();
    backups.abandon();
  });
}

bool ScheduledBackups::stopped() {
  if (!stopping_.valid() || stopping_.wait_for(kBackupStopTimeout) == std::future_status::ready) return true;
  log_warn("exiting without waiting for the running backup; the next start removes its temporary file");
  return false;
}
