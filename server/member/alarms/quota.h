// Enforces --quota-backend-bytes: refuses writes that do not fit, raises and clears this member's NOSPACE alarm, and
// compacts before the quota is reached.
#pragma once

#include <atomic>

#include "base/world.h"
#include "member/alarms/alarm_keeper.h"
#include "member/alarms/quota_compactor.h"
#include "member/alarms/space_recovery.h"

namespace member {

class Quota {
 public:
  struct Parts {
    Clock& clock;
    ActiveStore& data;
    AlarmKeeper& alarms;
    uint64_t member_id = 0;
    int64_t quota_bytes = 0;
  };
  Quota(Parts parts, Propose propose) : parts_(parts), compactor_(parts.quota_bytes, parts.data, std::move(propose)) {}

  // Any thread.
  int64_t quota_bytes() const { return parts_.quota_bytes; }
  int64_t free_bytes() const { return parts_.quota_bytes - used_bytes(); }
  bool admits(int64_t growth_bytes);  // false: call refuse(); the alarm stays until there is room for such a write
  void refuse(Done done);             // raises the alarm first, because a refused client lists the alarms next

  // Call these regularly from one thread.
  void update_alarm(Time now);
  bool compact(Time now, bool is_leader);  // true: call it again immediately

 private:
  // Free pages do not count: they are reused before the file grows, so a compaction makes room immediately.
  int64_t used_bytes() const { return parts_.data.store()->stats().size_in_use_bytes; }
  bool has_alarm() const { return parts_.alarms.is_active(parts_.member_id, etcdserverpb::NOSPACE); }
  void log_exhausted();

  const Parts parts_;
  QuotaCompactor compactor_;
  SpaceRecovery recovery_{parts_.quota_bytes};
  std::atomic<bool> logged_ = false;  // for the current alarm
};

}  // namespace member
