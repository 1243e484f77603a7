// Proposes changes to alarms, for this member and for its clients. Any thread, unless noted.
#pragma once

#include <atomic>
#include <functional>
#include <vector>

#include "apply/alarms.h"
#include "apply/applier.h"
#include "member/runtime/waiters.h"

namespace member {

class AlarmKeeper {
 public:
  using Kind = etcdserverpb::AlarmType;
  AlarmKeeper(const apply::Applier& applier, Propose propose) : applier_(applier), propose_(std::move(propose)) {}

  bool is_active(uint64_t member, Kind kind) const { return apply::contains(applier_.alarms(), member, kind); }
  bool is_automatic(uint64_t member, Kind kind) const {
    return apply::contains(applier_.automatic_alarms(), member, kind);
  }
  void set(bool active, uint64_t member, Kind kind, Done done);
  void propose_for_client(conclavepb::Entry command, Done done, Wanted wanted);

  // For housekeeping, which runs on one thread and has one change in flight at a time.
  bool is_changing() const { return changing_; }
  void change(bool active, uint64_t member, Kind kind, std::function<void()> on_success);
  void clear_for_removed_members();
  bool diverged_members_changed();  // since the last call

 private:
  const apply::Applier& applier_;
  const Propose propose_;
  std::atomic<bool> changing_{false};
  std::vector<uint64_t> diverged_members_;
};

}  // namespace member
