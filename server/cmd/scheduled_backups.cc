#include "cmd/scheduled_backups.h"

#include <sys/stat.h>

#include "base/log.h"

namespace {

constexpr auto kBackupStopTimeout = std::chrono::milliseconds(100);

bool on_same_device(const std::string& first, const std::string& second) {
  struct stat a {};
  struct stat b {};
  return ::stat(first.c_str(), &a) == 0 && ::stat(second.c_str(), &b) == 0 && a.st_dev == b.st_dev;
}

}  // namespace

Status ScheduledBackups::open(const config::Options& options, World& world, member::Member& member,
                              metrics::Registry& metrics, bool required) {
  auto record = member::BackupRecord::open(world.disk, options.data_dir);
  if (options.backup_dir.empty()) return {};
  auto& on_data_disk =
      metrics.level("conclave_backup_on_data_disk", "1 if --backup-dir and --data-dir share a device.");
  const auto compare_devices = [&on_data_disk, backups = options.backup_dir, data = options.data_dir] {
    on_data_disk.set(on_same_device(backups, data) ? 1 : 0);
  };
  member::Backups& backups = backups_.emplace(
      world, member,
      member::BackupOptions{options.backup_dir, options.backup_interval, options.backup_keep, compare_devices},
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
