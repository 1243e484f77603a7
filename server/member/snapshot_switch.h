// The `switch` stage: makes a store generation built from a snapshot the active one while the member keeps serving.
// One switch runs at a time. It passes through these stages, and only the one that has it touches its state:
//
//   switch  opens the generation and builds its key index
//   raft    decides whether the snapshot is still needed
//   wal     writes CURRENT, then logs the snapshot; only then is it acknowledged to the leader
//   apply   replaces the store between two batches and publishes the new revision
//   switch  waits for the last user of the previous generation, then closes and removes it
//
// docs/internals/format-store.md lists the recovery from a crash at each step.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "member/consensus/loop.h"
#include "member/runtime/active_store.h"
#include "member/snapshots/snapshot_receive.h"
#include "member/stages/apply_stage.h"

namespace member {

class SnapshotSwitch final : public Stage {
 public:
  struct Parts {
    World& world;
    const Options& options;
    Failure& failure;
    ActiveStore& active;
    apply::Applier& applier;
    SnapshotReceiver& receiver;
    Loop& loop;
    ApplyStage& apply;
    // Fails if this member must not run with the given membership.
    std::function<Status(const apply::Members&)> check_membership;
    std::function<void()> installed;  // called on the apply stage
  };
  explicit SnapshotSwitch(Parts parts) : parts_(std::move(parts)) {}

  // Receive stage. The receiver builds no other generation until this stage calls its discard().
  void begin(SnapshotReceiver::Built built);

  Time step() override;
  const char* name() const override { return "switch"; }

 private:
  enum class Phase { kWaiting, kOpen, kClose, kResume };

  void enter(Phase phase);
  Status open();
  Status write_current();
  void publish();
  Time close();

  Parts parts_;
  std::atomic<Phase> phase_{Phase::kWaiting};
  SnapshotReceiver::Built built_;
  std::shared_ptr<IndexedStore> inactive_;  // the new generation before publish(), the previous one after it
  lease::Table leases_;                     // of the new generation
  once::Table clients_;                     // likewise
  apply::Members members_;
  bool published_ = false;
  Time resume_at_{};
};

}  // namespace member
