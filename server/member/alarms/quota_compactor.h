// --auto-compaction-before-quota: proposes a compaction of the oldest history when this member's store nears its quota.
//
// It compacts when at most a quarter of the quota is free and the history is at least as large as the free space. One
// compaction reclaims up to half of the history, and aims at five eighths of the quota. Every member runs it, because
// sizes and quotas can differ, and one member's NOSPACE alarm stops all writes.
#pragma once

#include <atomic>

#include "member/alarms/history_scan.h"
#include "member/runtime/active_store.h"
#include "member/runtime/stage.h"
#include "member/runtime/waiters.h"

namespace member {

class QuotaCompactor {
 public:
  QuotaCompactor(int64_t quota_bytes, ActiveStore& data, Propose propose)
      : quota_bytes_(quota_bytes), data_(data), propose_(std::move(propose)) {}

  // Call it regularly from one thread. `alarm_bytes`: the free space that would clear this member's NOSPACE alarm, or 0
  // without an alarm. True: call it again immediately.
  bool step(Time now, bool is_leader, int64_t alarm_bytes);

 private:
  Result<bool> plan(Time now, bool is_leader, int64_t alarm_bytes);
  Result<bool> is_compacting() const;
  void compact(int64_t revision, int64_t used_bytes);
  void report(const Error& error);

  const int64_t quota_bytes_;
  ActiveStore& data_;
  const Propose propose_;
  HistoryScan scan_;
  Time last_attempt_{};
  std::atomic<bool> proposing_{false};
  std::atomic<bool> failing_{false};
};

}  // namespace member
