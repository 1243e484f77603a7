#include "cmd/backup_job_metrics.h"

#include <algorithm>
#include <sstream>

namespace {

constexpr int64_t kBackupJobsMax = 32;
constexpr int64_t kBackupJobBytesMax = int64_t{4} << 20;

struct BackupJobState {
  int64_t last_success = 0;
  int64_t interval = 0;
  int64_t retention_failures = 0;
};

bool is_backup_job_name(const std::string& name) {
  return !name.empty() && name.size() <= 63 &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") == std::string::npos;
}

std::vector<metrics::Sample> sample_backup_jobs(member::Member& member, int64_t BackupJobState::*field) {
  etcdserverpb::RangeRequest request;
  request.set_key("__backups/");
  request.set_range_end("__backups0");
  request.set_limit(kBackupJobsMax);
  etcdserverpb::RangeResponse response;
  mvcc::ReadBudget budget(kBackupJobBytesMax, kBackupJobBytesMax);
  if (const Status read = member.reader()->read(request, mvcc::Count::kUpToLimit, budget, &response); !read) {
    if (read.error().code == Code::kDataLoss) member.damaged(read.error());
    return {{{{"name", "(unreadable)"}}, 0}};  // raises the alert instead of silencing it
  }
  std::vector<metrics::Sample> samples;
  for (const auto& record : response.kvs()) {
    const std::string name = record.key().substr(request.key().size());
    std::istringstream fields(record.value().substr(0, std::min<size_t>(record.value().find('\n'), 200)));
    std::string magic;
    int format = 0;
    BackupJobState state;
    fields >> magic >> format >> state.last_success >> state.interval;
    if (!fields || magic != "conclave-backup-job" || !is_backup_job_name(name)) continue;
    // Jobs of 0.4.0 omit the last field, which then stays zero.
    if (std::string skipped; format == 1)
      fields >> skipped >> skipped >> skipped >> skipped >> skipped >> state.retention_failures;
    samples.push_back({{{"name", name}}, static_cast<double>(state.*field)});
  }
  return samples;
}

}  // namespace

void add_backup_job_metrics(metrics::Registry& registry, member::Member& member) {
  registry.gauges("conclave_backup_job_last_success_timestamp_seconds",
                  "Time of the last good backup of a conclavectl backup job; 0 if it has none.",
                  [&member] { return sample_backup_jobs(member, &BackupJobState::last_success); });
  registry.gauges("conclave_backup_job_interval_seconds",
                  "Expected time between the backups of a conclavectl backup job.",
                  [&member] { return sample_backup_jobs(member, &BackupJobState::interval); });
  registry.gauges("conclave_backup_job_retention_failures",
                  "Consecutive runs of a conclavectl backup job in which retention failed or was suspended.",
                  [&member] { return sample_backup_jobs(member, &BackupJobState::retention_failures); });
}
