// The `stall` stage: samples how the member's work is delayed, and publishes what judge_stall() concludes. It only
// reads counters, so it keeps running whichever other stage hangs.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/thread.h"
#include "base/world.h"
#include "member/consensus/raft_status.h"
#include "member/runtime/failure.h"
#include "member/runtime/options.h"
#include "member/runtime/stage.h"
#include "member/runtime/stall.h"
#include "member/stages/checkpoint_stage.h"
#include "member/stages/stall_rules.h"
#include "member/stages/work_timer.h"
#include "metrics/registry.h"
#include "raft/pace.h"

namespace member {

class StallMonitor final : public Stage {
 public:
  using Stages = std::vector<Stage*>;
  struct Parts {
    Clock& clock;
    const Failure& failure;
    const Options& options;
    Stages log;        // whose progress advances the entries that wait for their sync
    Stages store;      // the same for committed entries
    Stages snapshots;  // the same for entries that this member lacks
    Stages all;        // except this one
    const CheckpointStage& checkpoint;
    std::function<RaftStatus()> raft;
    std::function<void(const raft::Pace&)> set_pace;
    // Called after every sample while serving() fails, to end the requests and streams that are in flight.
    std::function<void(const Stall&)> refusing;
  };
  explicit StallMonitor(Parts parts);
  void add_metrics(metrics::Registry& registry) const;

  // Any thread.
  std::optional<Stall> stall() const;
  Status serving() const;  // kUnavailable while the member refuses clients; cheap
  // No entry has committed for a stall timeout although some wait. The cause may be in other members.
  bool commits_stalled() const { return commits_stalled_.load(); }

  Time step() override;
  const char* name() const override { return "stall"; }

 private:
  StallSample sample(const RaftStatus& raft);
  void sample_checkpoint(Time standstill);
  std::vector<WorkDelay> delays() const;
  void publish(StallState before);

  const Parts parts_;
  Time sampled_at_;
  Time now_{};  // excludes the time for which the whole process was paused
  WorkTimer log_;
  WorkTimer store_;
  WorkTimer replication_;
  WorkTimer commits_;
  WorkTimer catch_up_;             // from the leader's commit to this member's apply
  std::vector<WorkTimer> stages_;  // one for each of Parts::all
  StallVerdict verdict_;
  uint64_t checkpoints_ = 0;
  std::array<Time, 2> checkpoint_standstills_{};  // the longest of the last checkpoint, and of the one after it

  std::atomic<bool> refuses_clients_{false};
  std::atomic<bool> commits_stalled_{false};
  mutable Mutex mutex_;
  std::optional<Stall> stall_ GUARDED_BY(mutex_);
};

}  // namespace member
