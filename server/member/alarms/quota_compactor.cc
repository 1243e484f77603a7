#include "member/alarms/quota_compactor.h"

#include <algorithm>

#include "base/log.h"

namespace member {
namespace {

constexpr Time kQuotaCompactionRetry = std::chrono::seconds(1);

}  // namespace

bool QuotaCompactor::step(Time now, bool is_leader, int64_t alarm_bytes) {
  if (proposing_ || (failing_ && now < last_attempt_ + kQuotaCompactionRetry)) return false;
  // No compaction makes room for a write that is larger than the quota.
  const Result<bool> more = plan(now, is_leader, alarm_bytes < quota_bytes_ ? alarm_bytes : quota_bytes_ / 10);
  if (!more) {
    last_attempt_ = now;
    report(more.error());
  }
  return more.value_or(false);
}

Result<bool> QuotaCompactor::plan(Time now, bool is_leader, int64_t alarm_bytes) {
  const auto free_bytes = [this] { return quota_bytes_ - data_.store()->stats().size_in_use_bytes; };
  // The scan starts early, so that it is complete in time even if it is only as fast as the writes.
  if (free_bytes() > std::max(quota_bytes_ / 2, alarm_bytes)) return false;
  TRY_ASSIGN(const bool compacting, is_compacting());
  const int64_t free = free_bytes();
  const int64_t headroom = quota_bytes_ / 4;
  const int64_t wanted = headroom + 2 * std::max<int64_t>(headroom - free, 0);
  TRY_ASSIGN(const bool scanned, scan_.advance(*data_.reader(), wanted));
  const int64_t history = scan_.reclaimable_bytes();
  if (!scanned && history < headroom) return true;
  // The size is misleading until the last compaction's rows are gone, which a backup can delay.
  if (compacting) return !scanned;

  const int64_t worthwhile = quota_bytes_ / 100;  // or a store full of live data would be compacted after every write
  const int64_t margin = is_leader ? free : free + free / 4;  // followers wait, so that usually one member proposes
  const bool nears_quota = margin <= headroom && history >= std::max(margin, worthwhile);
  const bool keeps_alarm = free < alarm_bytes && history >= std::min(alarm_bytes - free, worthwhile);
  // A mistaken delete can be undone until its space is needed.
  const bool can_wait = scan_.deleted_bytes() > history / 2 && margin > headroom / 2;
  if (history > 0 && ((nears_quota && !can_wait) || keeps_alarm)) {
    last_attempt_ = now;
    compact(scan_.revision_reclaiming(std::min(history, wanted) / 2), quota_bytes_ - free);
  }
  return !scanned;
}

Result<bool> QuotaCompactor::is_compacting() const {
  const auto store = data_.store();
  TRY_ASSIGN(const auto txn, store->read());
  return txn->meta().compaction_finished < txn->meta().compacted;
}

void QuotaCompactor::compact(int64_t revision, int64_t used_bytes) {
  conclavepb::Entry command;
  command.set_internal(true);
  command.mutable_compaction()->set_revision(revision);
  const int64_t kept = data_.published().revision - revision;
  proposing_ = true;
  const auto finish = [this, revision, kept, used_bytes](const Result<apply::Message>& done) {
    if (done) {
      log_info("compacted the oldest history to stay below the quota", {{"revision", revision},
                                                                        {"revisions_kept", kept},
                                                                        {"size_in_use_bytes", used_bytes},
                                                                        {"quota_bytes", quota_bytes_}});
      failing_ = false;
    } else {
      report(done.error());
    }
    proposing_ = false;
  };
  propose_(std::move(command), finish, {});
}

// Logs the first failure of a series. Being overtaken by another compaction is not a failure.
void QuotaCompactor::report(const Error& error) {
  if (error.cause == Cause::kCompacted || failing_.exchange(true)) return;
  log_warn("cannot compact the oldest history to stay below the quota; retrying", {{"error", error.message}});
}

}  // namespace member
