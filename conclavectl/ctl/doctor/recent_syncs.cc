#include "ctl/doctor/recent_syncs.h"

#include <algorithm>

#include "serve/mutex_lock.h"

namespace ctl {

std::optional<Buckets> RecentSyncs::read(const std::string& endpoint, const MetricsPage& page) {
  constexpr std::chrono::seconds kWindow{10};
  constexpr std::size_t kReadingsMax = 1000;
  if (Buckets recent = page.buckets("conclave_wal_recent_syncs", "max_seconds"); !recent.empty()) return recent;
  Buckets syncs = page.buckets("etcd_disk_wal_fsync_duration_seconds_bucket", "le");
  if (syncs.empty()) return syncs;
  const auto process_start = page.value("process_start_time_seconds");

  const serve::MutexLock lock(mutex_);
  const auto now = std::chrono::steady_clock::now();
  readings_.push_back({endpoint, process_start, now, syncs});
  while (readings_.size() > kReadingsMax || readings_.front().time < now - kWindow) readings_.pop_front();
  const auto oldest = std::ranges::find_if(
      readings_, [&](const Reading& one) { return one.endpoint == endpoint && one.process_start == process_start; });
  if (oldest + 1 == readings_.end()) return std::nullopt;
  for (const auto& [bound, count] : oldest->totals) syncs[bound] -= count;
  return syncs;
}

}  // namespace ctl
