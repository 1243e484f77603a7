// The `apply` stage: takes committed entries in batches to the applier, answers who waits, and gives compaction a slice
// between batches. The only writer of the store. Never waits for the network.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "apply/applier.h"
#include "base/world.h"
#include "member/consensus/loop.h"
#include "member/runtime/failure.h"
#include "member/runtime/stage.h"
#include "member/runtime/waiters.h"
#include "member/stages/apply_meter.h"

namespace member {

// How apply and the checkpoint stage agree on a pause, in which nothing is committed to the store.
class PauseGate {
 public:
  void ask() { asked_.store(true); }
  bool asked() const { return asked_.load(); }
  void park() { parked_.store(true); }  // apply: I stand still until release()
  bool parked() const { return parked_.load(); }
  void release() {
    asked_.store(false);
    parked_.store(false);
  }

 private:
  std::atomic<bool> asked_{false};
  std::atomic<bool> parked_{false};
};

class ApplyStage final : public Stage {
 public:
  struct Parts {
    Clock& clock;
    Failure& failure;
    Waiters& waiters;
    apply::Applier& applier;
    PauseGate& gate;
    ApplyMeter& meter;
    uint64_t member_id = 0;
    uint64_t slices_below_bytes = 0;           // of the -wal (checkpoint_from_bytes)
    std::function<void(AppliedNote)> applied;  // to the loop
    std::function<void()> checkpoint_needed;   // wakes the checkpoint stage
    // From this size in use, a running compaction reclaims more than a batch added before the next one is applied.
    int64_t urgent_compaction_bytes = INT64_MAX;
  };
  explicit ApplyStage(Parts parts);

  void push(std::vector<LogEntry> committed);  // any thread; in order
  // Runs `replace` between two batches. The new store contains all entries pushed so far, so those that are not applied
  // by then are dropped. Any thread.
  void replace_store(std::function<void()> replace);
  // What kept slices of compaction from being done is over (Applier::hold_compaction). Any thread.
  void go_on_with_slices() {
    slices_again_.store(true);
    wake();
  }
  // Gives all free pages of the store back to the file system, in slices between batches. Any thread; `done` hears on
  // the stage's, once.
  using Given = std::function<void(Status)>;
  void give_back(Given done);

  Time step() override;
  const char* name() const override { return "apply"; }
  bool is_urgent() const override { return true; }

 private:
  struct Work {
    std::vector<LogEntry> committed = {};
    std::function<void()> replace_store = {};
  };
  void take(Work& work);
  Time apply_batch();
  Time slice(Time deadline);
  bool compaction_goes_first() const;
  void give_back_slice();
  bool checkpoint_is_behind() const { return parts_.applier.store().stats().wal_bytes >= parts_.slices_below_bytes; }
  void answer(std::vector<apply::Outcome> outcomes);

  Parts parts_;
  Inbox<Work> inbox_;
  std::vector<Work> drained_;
  Inbox<Given> giving_in_;
  std::vector<Given> drained_giving_;
  std::vector<Given> giving_;  // wait for the last free page
  std::deque<LogEntry> waiting_;
  std::vector<LogEntry> batch_;
  bool more_slices_ = true;  // a compaction may be left from before the start
  std::atomic<bool> slices_again_{false};
  int64_t urgent_goal_bytes_ = 0;
  int urgent_slices_left_ = 0;
  bool full_told_ = false;
};

}  // namespace member
