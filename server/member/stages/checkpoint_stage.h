// The `checkpoint` stage: copies what SQLite's -wal holds into the database file, beside the traffic, and lets the Raft
// log forget what the store remembers. One pass:
//
//   pin the last commit and sync the -wal -> log the mark, durably -> copy and sync the database -> log the mark as
//   done, durably -> let go of the pin -> drop log segments that are below the mark
//
// A pass beside the traffic never catches up with it, so that the -wal could not start anew. When little is left, or
// the -wal is near its limit, the apply stage is asked to stand still for one more, short pass (PauseGate).
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>

#include "base/world.h"
#include "member/consensus/wal_stage.h"
#include "member/runtime/failure.h"
#include "member/runtime/stage.h"
#include "member/stages/apply_stage.h"
#include "store/store.h"

namespace member {

class CheckpointStage final : public Stage {
 public:
  struct Parts {
    Clock& clock;
    Failure& failure;
    std::function<std::shared_ptr<store::Store>()> store;  // returns the active generation
    PauseGate& gate;
    std::function<void(WalStage::Job)> log;  // to the wal stage
    std::function<void()> wake_apply;
    metrics::Histogram& pause_seconds;
    uint64_t from_bytes = 0;  // options.h: checkpoint_from_bytes, checkpoint_pause_below_bytes
    uint64_t pause_below_bytes = 0;
    uint64_t entries_kept = 0;  // below the mark, for members that lag
    uint64_t bytes_kept = 0;
  };
  explicit CheckpointStage(Parts parts);

  Time step() override;
  const char* name() const override { return "checkpoint"; }
  // Any thread.
  bool awaits_log() const { return awaits_log_.load(); }  // to sync a mark
  uint64_t finished() const { return finished_.load(); }  // checkpoints, each up to its paused pass

 private:
  enum class At { kIdle, kWaitsForMark, kWaitsForDone };
  void fail(const Error& error);
  Time begin();
  Time copy();
  Time end();
  void resume();
  void log_mark(const store::Mark& mark);
  bool wanted() const;

  Parts parts_;
  std::shared_ptr<store::Store> store_;  // of the running pass
  At at_ = At::kIdle;
  bool paused_pass_ = false;  // apply stands still for the pass that is running
  int passes_ = 0;            // beside the traffic, since the -wal last started anew
  store::Mark mark_;
  std::optional<store::Mark> synced_mark_;  // which the next step logs
  uint64_t bytes_at_pin_ = 0;
  Time paused_at_{};
  bool out_of_space_ = false;  // apply is paused, and the database file cannot grow
  std::atomic<bool> mark_durable_{false};
  std::atomic<bool> awaits_log_{false};
  std::atomic<uint64_t> finished_{0};
};

}  // namespace member
