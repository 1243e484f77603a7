// The `loop` stage: owns the Raft core, the proposals on their way into it, the timers and the leases' deadlines. It
// never touches a disk: a slow sync must not cost leadership.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include "base/check.h"
#include "base/network.h"
#include "base/world.h"
#include "member/consensus/commit_buffer.h"
#include "member/consensus/commit_notices.h"
#include "member/consensus/forward.h"
#include "member/consensus/lease_requests.h"
#include "member/consensus/parked.h"
#include "member/consensus/raft_status.h"
#include "member/consensus/wal_stage.h"
#include "member/data/local_view.h"
#include "member/runtime/failure.h"
#include "member/runtime/options.h"
#include "member/runtime/stage.h"
#include "member/runtime/waiters.h"
#include "raft/node.h"

namespace member {

// What apply did with a run of entries.
struct AppliedNote {
  uint64_t index = 0;
  uint64_t term = 0;
  uint64_t membership_index = 0;  // the last change of the membership among them; 0: none
  std::vector<apply::LeaseChange> leases;
  std::vector<int64_t> revocations_refused;  // of leases that are over: to be tried again
  bool attributes = false;                   // a member has told of itself
  uint64_t store_bytes = 0;
};

class Loop final : public Stage {
 public:
  struct Parts {
    Clock& clock;
    Random& random;
    Failure& failure;
    Waiters& waiters;
    const lease::Table& leases;
    Network* network = nullptr;  // null: a cluster of one that nobody can join
    std::function<void(WalStage::Job)> persist;
    std::function<void(std::vector<LogEntry>)> commit;  // to the apply stage
    std::function<std::vector<apply::Member>()> members;
    std::function<void()> members_changed;  // `members` has others now, or tells other things of them
    // A snapshot of at least this index is wanted for this member; answer with snapshot_made().
    std::function<void(uint64_t to, uint64_t index_min)> snapshot_needed;
    std::function<void(const raft::SnapshotOffer&)> snapshot_offered;
    std::function<void(uint64_t from, conclavepb::HashReport)> hashes_reported = [](auto, const auto&) {};
    std::function<void(bool has_leader)> leader_changed = [](bool) {};
    std::function<bool(raft::BacklogWork)> backlog = [](const auto&) { return false; };  // BacklogStage::push
    std::function<bool()> has_watchers = [] { return false; };
  };

  Loop(const Options& options, raft::Config config, raft::Restored restored, Parts parts);

  // Any thread. False: too much is waiting already, nothing happened.
  bool propose(Command command) { return proposals_in_.push(std::move(command)); }
  bool request_lease(LeaseAsk ask);
  // Without a step of this stage: the granted TTL of a lease that is renewed by this. None, and nothing happened:
  // request_lease() has to tell.
  std::optional<int64_t> renew_at_once(int64_t id);
  // `done` once everything that was acknowledged before this call is applied here.
  bool read_index(std::function<void(Status)> done);
  // `done` with the members if this one can tell without a leader, else with none; on this thread.
  void certain_members(std::function<void(const std::vector<apply::Member>&)> done);
  // `done` with LocalView::lists, or with none if they are unavailable at the moment.
  void member_lists(const std::function<void(std::vector<MemberList>)>& done);
  // `done` when another member leads, or the attempt is over.
  bool transfer_leadership(uint64_t to, std::function<void(Status)> done);
  void refuse(const Error& error);        // the reads, keepalives and questions that wait by now
  void refuse_reads(const Error& error);  // only the reads; does nothing if the inbox is full
  // This member leads and has applied an entry of its own term, and no other member, present or removed, can have
  // applied more. Whatever is acknowledged is then published here, so a linearizable read needs no read index.
  bool is_whole_quorum() const { return whole_quorum_.load(std::memory_order_acquire); }
  void persisted(raft::BatchNumber batch) { CHECK(persisted_in_.push_and_run(std::move(batch)), "persisted"); }
  void applied(AppliedNote note) { CHECK(applied_in_.push_and_run(std::move(note)), "applied"); }
  // From other members. What is too much is dropped; they repeat it.
  void receive(raft::Message message) { (void)messages_in_.push_and_run(std::move(message)); }
  void receive_forwarded(uint64_t from, Bytes frame);
  size_t forwarded_bytes() const { return forwarded_bytes_.load(std::memory_order_relaxed); }  // that wait; any thread
  void unreachable(uint64_t peer);
  void disconnected(uint64_t peer) { (void)messages_in_.push(Disconnected{peer}); }
  // Stops this member once no quorum is possible without the peers that refuse it.
  void refused_as_removed(uint64_t peer);
  // Members with diverged data: they do not lead, and this one neither renews nor expires leases if it is among them.
  void bar_from_leading(std::vector<uint64_t> members);
  void set_pace(const raft::Pace& pace);  // any thread; takes effect with the next tick
  // No answer: it cannot be made.
  void snapshot_made(uint64_t to, std::optional<raft::SnapshotPoint> point);
  void fetch_failed();
  void backlog_read(raft::BacklogRead read, raft::Log run);
  void backlog_failed();
  // A store with the state of a snapshot is ready. `snapshot` goes to the wal stage, unless the log has caught up
  // meanwhile: then `not_needed` is called.
  void install(WalStage::Snapshot snapshot, raft::Membership membership, std::function<void()> not_needed);

  RaftStatus status() const;
  uint64_t term() const { return term_.load(std::memory_order_relaxed); }
  bool is_learner() const { return is_learner_.load(std::memory_order_relaxed); }

  Time step() override;
  const char* name() const override { return "raft"; }
  bool is_urgent() const override { return true; }
  bool never_blocks() const override { return true; }

 private:
  using Call = std::function<void(Time now)>;
  // Shares the inbox of the messages: a heartbeat that it overtook would be taken for a sign of life.
  struct Disconnected {
    uint64_t peer = 0;
  };
  using FromPeer = std::variant<raft::Message, Disconnected>;
  struct Forwarded {
    uint64_t from = 0;
    Bytes frame;
  };

  void call(Call call) { CHECK(own_calls_in_.push(std::move(call)), "calls"); }
  void take_messages();
  void take_applied(Time now);
  void take_forwarded(Time now);
  void tick(Time now);
  void sweep(Time now);
  void take_proposals(Time now);
  void propose_here();
  void propose_membership(const Command& command);
  void propose_due(Time now);
  void hand_over(Time now);
  bool are_entries_awaited() const;
  void release_committed(Time now);
  void take_soft_state(const raft::SoftState& soft);
  void finish_transfer(Time now);
  void leave_if_removed(Time now);
  bool others_may_be_ahead() const;
  void publish();
  Time next_time() const;
  bool leases_paused() const { return parts_.failure.out_of_space() || node_.is_barred(node_.id()); }
  bool leads() const { return node_.role() == raft::Role::kLeader; }

  const Options options_;
  Parts parts_;
  raft::Node node_;
  LeaseKeeper leases_;
  Forward forward_;
  ReadIndexes reads_;
  LeaseRequests lease_requests_;
  Parked parked_;
  CommitBuffer committed_;
  CommitNotices commit_notices_{node_};
  bool try_parked_ = true;  // somebody may take them now: a leader was found, or some time has passed
  Inbox<Command> proposals_in_;
  Inbox<raft::BatchNumber> persisted_in_;
  Inbox<AppliedNote> applied_in_;
  Inbox<FromPeer> messages_in_;
  Inbox<Forwarded> forwarded_in_;
  Inbox<Call> calls_in_;
  Inbox<Call> own_calls_in_;  // of this member's other stages: few, and none may be lost
  std::vector<Command> proposals_;
  std::vector<Command> proposals_forwarded_;
  std::vector<raft::BatchNumber> persisted_;
  std::vector<AppliedNote> applied_;
  std::vector<FromPeer> messages_;
  std::vector<Forwarded> forwarded_;
  std::deque<Forwarded> forwarded_later_;
  std::atomic<size_t> forwarded_bytes_{0};  // of both, and in the inbox
  std::vector<Call> calls_;

  Time next_tick_{};
  Time next_sweep_{};
  Time retry_leases_at_{};  // after Raft has refused their commands
  raft::BatchNumber batches_submitted_{};
  raft::BatchNumber batches_synced_{};
  uint64_t submitted_index_ = 0;
  uint64_t applied_index_ = 0;
  uint64_t applied_term_ = 0;
  uint64_t membership_index_ = 0;  // the last change that is applied here; at the start all that was applied
  // A member that this change removed has applied no more.
  uint64_t commit_at_membership_change_ = 0;
  raft::SoftState soft_;
  uint64_t leader_changes_ = 0;
  uint64_t heartbeats_dropped_ = 0;
  uint64_t leases_expired_ = 0;
  struct Transfer {
    Time until{};
    std::function<void(Status)> done;
  };
  std::optional<Transfer> transfer_;
  std::optional<Time> removed_since_;
  std::optional<WalStage::Snapshot> installing_;  // until the next Ready
  std::set<uint64_t> removed_by_;                 // peers that refuse this member as removed

  std::atomic<bool> whole_quorum_{false};
  std::atomic<uint64_t> term_{0};
  std::atomic<bool> is_learner_{false};
  mutable Mutex status_mutex_;
  RaftStatus status_ GUARDED_BY(status_mutex_);
  raft::Pace pace_ GUARDED_BY(status_mutex_);
};

}  // namespace member
