#include "ctl/sync/retry_plan.h"

#include <algorithm>
#include <cstddef>

namespace ctl {
namespace {

// take_due() is polled once a second, and retries must be at most 30 s apart.
constexpr std::chrono::milliseconds kSyncRetryDelayMax = std::chrono::seconds(25);
constexpr std::size_t kFailedSetsMax = 2;  // a canary and the live keys
constexpr int kSuspicionsMax = 2;

}  // namespace

bool RetryPlan::has_failed(const SyncFiles& files) const {
  return std::ranges::find(failed_, files, &Failed::files) != failed_.end();
}

bool RetryPlan::record_failure(const SyncFiles& files, bool suspect) {
  if (!has_failed(files)) failed_.push_back({files});
  if (failed_.size() > kFailedSetsMax) failed_.pop_front();
  Failed& failed = *std::ranges::find(failed_, files, &Failed::files);
  if (suspect && ++failed.suspicions >= kSuspicionsMax) return false;
  schedule();
  return true;
}

void RetryPlan::schedule() {
  if (due_) return;
  due_ = std::chrono::steady_clock::now() + delay_;
  delay_ = std::min(2 * delay_, kSyncRetryDelayMax);
}

bool RetryPlan::take_due() {
  if (!due_ || std::chrono::steady_clock::now() < *due_) return false;
  due_.reset();
  return true;
}

}  // namespace ctl
