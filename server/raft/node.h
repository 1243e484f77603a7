// The Raft core: no clock, disk, network or thread. It is told of ticks, messages, proposals and of what became
// durable, and answers with what to persist, send and apply. Rules: "In Search of an Understandable Consensus
// Algorithm" (figure 2, sections 5 and 8) and Ongaro's dissertation (3.10 transfer, 4 membership, 6.4 reads, 9.6
// pre-vote); the hand-over of work follows etcd/raft's asynchronous storage writes (raft/doc.go), and where the papers
// leave a choice it is etcd/raft's.
//
// The driver's loop:
//
//   node.tick() / step(message) / propose(...) / read_index(...) / persisted(batch) / applied(index) / ...
//   while (auto ready = node.take_ready()) {
//     send(ready->messages_now);
//     if (ready->persists()) wal_stage.push(batch, snapshot, hard_state, entries, messages_after_sync);  // in order
//     apply_stage.push(ready->committed);                                                                // in order
//     for (member : ready->snapshots_needed) make or find a snapshot, then node.offer_snapshot(member, index, term);
//     if (ready->snapshot_offered) fetch it, then node.install(index, term, membership);
//     ...
//   }
//
// The wal stage makes hand-overs durable in order (several may share one sync), then the driver sends their
// messages_after_sync and calls persisted(batch). Committed entries are only ever handed out when they are in this
// member's own durable log: applied <= handed to apply <= min(commit, durable) <= last.
//
// A member without a leader asks for pre-votes before it begins a term. Whoever heard of a leader within an election
// timeout ignores (pre-)votes, unless the leader itself asked for the election; in return a leader that hears of no
// quorum for an election timeout steps down. So neither a member that was cut off nor a removed one disturbs a cluster
// that works. A member that is unfit to lead (pace.h) transfers leadership to a faster one and avoids
// campaigns. A majority that has lost its connections to the leader does not wait for the timeout
// (early_election.cc).
//
// Snapshot, on the leader: `snapshots_needed` names a member that needs entries which are not in memory any more, once,
// when that member is reachable. From then on the log is kept for it: in memory within kept_for_catching_up, and
// beyond that in the backlog. The driver makes a snapshot (its index is at least the applied index of then) and calls
// offer_snapshot; the offer is repeated with the heartbeats until the member responds. snapshot_failed restarts this.
// Snapshot, on the follower: `snapshot_offered` comes once for each new offer. The driver fetches and verifies the
// content while everything goes on, then calls install(). Only when that says yes the store is replaced: after all that
// was handed to apply before, and before the hand-over with Ready.snapshot reaches the log on disk (hold the row back
// until then). What the row says afterwards is only true with the new store.
//
// Thread: the loop's. Nothing here blocks or takes longer than the entries it is given.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "base/result.h"
#include "base/world.h"
#include "raft/config.h"
#include "raft/log.h"
#include "raft/membership.h"
#include "raft/message.h"
#include "raft/pace.h"
#include "raft/progress.h"
#include "raft/quorum.h"
#include "raft/read_index.h"
#include "raft/ready.h"

namespace raft {

class Node {
 public:
  // The sole voter campaigns at once, without waiting for a tick. CHECKs that what was restored agrees with itself.
  Node(Config config, Restored restored, Random& random);

  void tick();  // one unit of logical time
  // A message from a peer. kInvalidArgument for one that no correct member sends (the peer is broken; nothing changed).
  // kDataLoss: this member acknowledged entries that it does not have, or has committed others than the leader; only a
  // member can say so.
  Status step(Message message);

  // All or nothing, in the given order. kUnavailable "etcdserver: no leader" (also while the leadership is being handed
  // over) or kFailedPrecondition "raft: this member is not the leader": nothing happened. kResourceExhausted
  // "etcdserver: too many requests": a limit is reached.
  // Membership changes go one at a time, at most one in a call: kFailedPrecondition with a text that says so while
  // another one is not applied here yet, or before an entry of this leader's own term is committed. Whether the change
  // is wise (enough members that are started and healthy) is the driver's to judge: see member_progress().
  Result<Proposed> propose(std::span<const Proposal> proposals);

  // Asks for an index that holds everything that was answered before this call (paper, section 8), on any member: a
  // follower or learner asks its leader, again with the ticks while there is no answer. The answer comes as a ReadState
  // or in reads_dropped (leader gone), one for each context. kUnavailable "etcdserver: no leader", kResourceExhausted
  // "etcdserver: too many requests". Before the leader has committed an entry of its term the read waits.
  Status read_index(uint64_t context);

  // Begins to hand the leadership over; 0: to the recently active voter that has most. Proposals are refused until the
  // new leader is heard of or an election timeout has passed, which ends the attempt. Nothing to do, if `to` leads or
  // is being handed to; another attempt is replaced. kFailedPrecondition "etcdserver: not leader" or "etcdserver: bad
  // leader transferee" (not a voter, or there is no other that is active).
  Status transfer_leadership(uint64_t to);
  uint64_t transfer_target() const { return transfer_to_; }  // kNobody: none is under way

  // Replaces the members that are not to lead because their state machine is suspect. They still replicate and vote.
  // Leadership is never transferred to them, and a barred leader transfers it. A barred member campaigns only if it is
  // the sole voter, or after kBarredTimeouts without a leader: its log may be the only one that can win an election.
  void bar_from_leading(std::vector<uint64_t> members) { barred_ = std::move(members); }
  // A leader keeps the entries that a lagging or absent member needs, beyond Config::kept, while they fit in `bytes`.
  void keep_for_lagging_members(uint64_t bytes) { lagging_bytes_max_ = bytes; }
  bool is_barred(uint64_t id) const { return std::ranges::find(barred_, id) != barred_.end(); }
  static constexpr uint32_t kBarredTimeouts = 5;
  static constexpr uint32_t kUnfitTimeouts = 2;  // after every other member's first
  // Takes effect with the next tick. A member that is unfit to lead campaigns after kUnfitTimeouts without a leader.
  void set_pace(const Pace& pace) { pace_ = pace; }

  // Leader: a snapshot of the state after `index` can be fetched from here by `to`, of which snapshots_needed told.
  // kFailedPrecondition: it needs none (any more), or this member does not lead. kOutOfRange: what follows this
  // snapshot is no longer kept; a newer one is needed. kInvalidArgument: there is no such state.
  Status offer_snapshot(uint64_t to, uint64_t index, uint64_t term);
  // Leader: what was needed or offered cannot be had. snapshots_needed names the member again if it still needs one.
  void snapshot_failed(uint64_t to);
  // Leader: the most that the next backlog may take in total. One that would exceed it is dropped.
  void limit_backlog(uint64_t bytes) { backlog_bytes_max_ = bytes; }
  // Leader: the result of a read in Ready::backlog. Ignored if it is no longer needed.
  void backlog_read(const BacklogRead& read, const Log& run);
  // Leader: the backlog cannot be written or read. The members that need it get another snapshot.
  void drop_backlog();
  // Follower: what was offered could not be fetched. The next repetition of the offer is given out again.
  void fetch_failed();
  // Follower: a snapshot of the state after `index` is fetched, verified and can be put in place. The log is emptied;
  // commit, applied and durable index move there; the next hand-over carries Ready.snapshot, and the leader hears of it
  // when that is synced. kFailedPrecondition: it is not needed any more, because these entries are here by now; nothing
  // happened and the store must stay as it is. kInvalidArgument: no such state can exist. Notes of applied() from
  // before it are ignored.
  Status install(uint64_t index, uint64_t term, Membership membership);

  // Messages on the way to this member were lost (its connection broke): what is not acknowledged is sent again.
  // Without this call it is noticed after some heartbeats.
  void messages_lost(uint64_t to);
  // The connections with `peer` were closed, as happens when its process ends. Call it in order with the peer's
  // heartbeats. True if this member now suspects that its leader has crashed.
  bool disconnected(uint64_t peer);

  // Follower: whether its acknowledgements allow the leader to hold a new commit index back until its next append.
  void let_commit_wait(bool allowed) { commit_may_wait_ = allowed; }
  // Leader: some member has allowed that, and lacks the commit index. It gets it after announce_commit(), or with the
  // next heartbeat.
  bool withholds_commit() const;
  void announce_commit() { commit_announced_ = commit_; }

  std::optional<Ready> take_ready();  // empty when idle
  void persisted(BatchNumber batch);  // this hand-over, and all before it, are durable
  void applied(uint64_t index);       // everything up to here is applied (in the caller's own sense)
  // The membership entry at `index` took effect. Call before applied() of that index, in order. A leader that is no
  // voter any more takes no proposals, and steps down when a majority of the voters knows that this is committed.
  // Ignored if a snapshot was installed meanwhile. (As with etcd/raft, of two voters one can be removed only while the
  // other is there to hear that this is committed.)
  void set_membership(uint64_t index, Membership membership);

  uint64_t id() const { return config_.id; }
  uint64_t term() const { return term_; }
  Role role() const { return role_; }
  uint64_t leader() const { return leader_; }
  uint64_t commit_index() const { return commit_; }
  uint64_t durable_index() const { return durable_; }
  uint64_t applied_index() const { return applied_; }
  uint64_t last_index() const { return log_.last_index(); }
  // With the newest commit index, which is not handed over by itself: write it with whatever is written anyway.
  HardState hard_state() const { return {term_, vote_, commit_}; }
  const Membership& membership() const { return membership_; }
  const Log& log() const { return log_; }
  const std::map<uint64_t, Progress>& progress() const { return progress_; }  // leader only; for tests
  std::vector<MemberProgress> member_progress() const;                        // leader only (else empty), by id
  bool committed_in_term() const;      // the leader has committed an entry of its own term
  bool is_membership_pending() const;  // leader: a change is in the log that is not applied here
  // membership() is what is in force, and no leader has to be asked: every majority needs this member, and no change
  // that is not applied is in its log.
  bool is_membership_certain() const;
  // Follower: the commit index in the leader's last heartbeat, which may be beyond this member's log. 0 if unknown.
  uint64_t leader_commit_index() const { return leader_commit_; }
  // The recent delay of the leader or, on the leader, of its fastest possible successor. Empty if there is none.
  std::optional<uint64_t> peer_delay_ticks() const;

 private:
  struct HandOver {
    BatchNumber batch;
    uint64_t last_index;  // lowered when a conflict or a snapshot rewrites what was handed over
    uint64_t term;
    uint64_t vote;
    uint64_t tick;  // when
  };

  struct Backlog {
    uint64_t base_index = 0;  // the entry before its first
    uint64_t bytes_left = 0;
  };

  // An empty entry with which an unfit leader measures how promptly a quorum syncs.
  struct Trial {
    uint64_t index = 0;
    uint64_t tick = 0;  // when it was appended
  };

  struct EarlyElection {
    uint64_t until = 0;            // tick
    uint64_t suspect = kNobody;    // the former leader, whose vote is not expected
    uint64_t supported = kNobody;  // the member that should campaign
    uint64_t last_index = 0;       // of this member's log when it chose that member
    uint64_t granted_term = 0;     // the highest for which this member granted a pre-vote
    bool awaits_result = false;    // this member voted for `supported` in the current term
    bool poll_due = false;
    std::set<uint64_t> grants = {};  // of the current poll, including this member's; empty if it is not polling
  };

  // node.cc
  void check_invariants() const;
  bool is_alone() const { return membership_.voters.size() == 1 && membership_.voters[0] == config_.id; }
  bool is_baseless(const Message& message) const;
  bool adopt_term(const Message& message);
  void tick_leader();
  Message message_to(uint64_t to, MessageType type) const;
  Message reply_to(const Message& message, MessageType type) const { return message_to(message.from, type); }

  // propose.cc
  Status check_proposals(std::span<const Proposal> proposals) const;
  void append_own(EntryType type, std::shared_ptr<const Bytes> data);
  void advance_commit(uint64_t index);
  void step_down_if_removed();
  void release_if_caught_up(Progress& progress) const;
  void trim_log();

  // election.cc
  void reset_election_timer();
  void vote_synced(uint64_t submitted_tick);
  bool is_vote_durable() const { return durable_term_ == term_ && durable_vote_ == vote_; }
  void election_timed_out();
  bool may_campaign(bool chosen = false) const;  // chosen: as a successor, although it may be unfit
  bool hears_of_leader() const;
  void pre_campaign();
  void campaign(bool forced);
  void campaign_if_alone();
  void ask_again_for_pre_votes();
  void ask_for_votes(MessageType type, bool forced);
  void ask_for_vote(uint64_t voter, MessageType type, bool forced);
  Tally tally_of(const std::map<uint64_t, bool>& votes) const;
  void count_pre_votes();
  void count_votes();
  void become_follower(uint64_t term, uint64_t leader);
  void become_leader();
  void set_leader(uint64_t leader);
  void on_vote(const Message& message);
  void on_pre_vote(const Message& message);
  void on_vote_response(const Message& message);
  void on_pre_vote_response(const Message& message);

  // early_election.cc
  void support(uint64_t member);
  void await_result();
  void withdraw();
  void tick_early_election();
  void poll_if_due();
  bool ignores_poll(const Message& request) const;
  bool wins_tie_against(const Message& request) const;
  void answered_poll(const Message& request, bool granted);
  void outranked(const Message& request);  // this member rejected the request because it is the better candidate
  void on_poll_response(const Message& response);

  // replication.cc
  Status check_sender(const Message& message) const;
  Status on_append(Message& message);
  Status check_one_history(const Message& message) const;
  bool has_too_much_to_apply() const;
  void cut_log_from(uint64_t index);
  void acknowledge(uint64_t index);
  Status on_append_response(const Message& message);
  void arrived(uint64_t from, Progress& progress, uint64_t index);
  void on_append_rejected(const Message& message, Progress& progress);
  void send_appends();
  void send_appends(uint64_t to, Progress& progress);
  bool is_paused(const Progress& progress) const;
  void send_appends_from(const Log& source, uint64_t to, Progress& progress);
  void commit_what_a_majority_has();

  // heartbeat.cc
  Status on_heartbeat(const Message& message);
  void on_heartbeat_response(const Message& message);
  void send_heartbeats();
  Progress* heard_from(const Message& message);
  uint64_t acknowledged_durably() const;
  bool is_recently_active(const Progress& progress) const;
  bool hears_of_quorum() const;

  // transfer.cc
  bool could_succeed(uint64_t voter) const;
  uint64_t best_successor(uint64_t match_min) const;
  void begin_transfer(uint64_t to, uint64_t commit_ticks);
  void continue_transfer();
  void tick_transfer();
  std::optional<uint64_t> try_commit();
  void forget_trials();
  void on_timeout_now();

  // snapshot.cc
  Status on_snapshot(const Message& message);
  void send_offer(uint64_t to, const Progress& progress);
  void snapshot_or_entries_arrived(uint64_t from, Progress& progress);

  // backlog.cc
  uint64_t oldest_index() const { return backlog_ ? backlog_->base_index : log_.base_index(); }  // all above are kept
  std::optional<uint64_t> needed_above() const;
  void update_backlog();
  void request_backlog_read(uint64_t to, Progress& progress);

  // reads.cc
  void on_read_index(const Message& message);
  void on_read_index_response(const Message& message);
  void start_and_answer_reads();
  void ask_leader_for_reads();
  void ask_leader_again();
  void drop_reads(std::vector<uint64_t> contexts);

  // ready.cc
  void take_persistent(Ready& ready);
  void take_committed(Ready& ready);

  const Config config_;
  Random& random_;

  uint64_t term_;
  uint64_t vote_;
  uint64_t commit_;
  Log log_;
  Membership membership_;

  Role role_ = Role::kFollower;
  uint64_t leader_ = kNobody;
  uint64_t now_ = 0;           // ticks since the start
  uint64_t leader_heard_ = 0;  // follower: when, of leader_
  uint64_t leader_commit_ = 0;
  uint64_t leader_delay_ticks_ = 0;
  Pace pace_;
  bool commit_may_wait_ = false;
  uint64_t commit_announced_ = 0;
  uint64_t acknowledged_ = 0;  // follower: to leader_ in this term: the logs agree through here
  uint64_t ticks_ = 0;         // since the last heartbeat sent (leader), heard of, or vote given
  uint64_t election_timeout_ticks_ = 0;
  std::map<uint64_t, bool> votes_;         // candidates: answers by voter; its own once it is durable
  std::map<uint64_t, bool> pre_votes_;     // the same for the next term; empty unless it is asking for them
  std::map<uint64_t, Progress> progress_;  // leader: every member
  uint64_t uncommitted_bytes_ = 0;         // leader: of entries above commit
  uint64_t last_membership_ = 0;           // leader: index of the last membership entry that was not applied, or lower

  std::optional<EarlyElection> early_;  // from a suspected crash until a leader is heard from

  uint64_t removed_at_ = 0;  // leader: not 0: it is no voter any more, since this index

  uint64_t transfer_to_ = kNobody;  // leader
  uint64_t transfer_until_ = 0;     // tick
  std::optional<Trial> trial_;
  uint64_t next_trial_ = 0;            // tick
  uint64_t last_successor_ = kNobody;  // to whom a stuck disk made it hand over last; the next try is another one

  std::vector<uint64_t> barred_;
  uint64_t lagging_bytes_max_ = 0;
  uint64_t timeouts_without_leader_ = 0;
  uint64_t vote_sync_ticks_ = 0;  // of the last change of term or vote
  uint64_t vote_synced_tick_ = 0;

  std::optional<Backlog> backlog_;  // leader
  uint64_t backlog_bytes_max_ = 0;
  BacklogWork backlog_work_;

  ReadQueue reads_;           // leader
  ForwardedReads forwarded_;  // the others
  uint64_t asked_tick_ = 0;   // when forwarded_ was asked for

  // Hand-overs to the log on disk: durable_ <= handed_ <= last.
  uint64_t next_batch_ = 1;
  uint64_t handed_;
  uint64_t durable_;
  HardState handed_state_;
  uint64_t durable_term_;
  uint64_t durable_vote_;
  std::deque<HandOver> hand_overs_;  // not durable yet
  std::optional<SnapshotPoint> installed_unhanded_;
  BatchNumber installing_{};  // the last hand-over with a snapshot; not durable while persisted_ is below
  BatchNumber persisted_{};

  // Hand-overs to apply: applied_ <= delivered_ <= min(commit_, durable_).
  uint64_t delivered_;
  uint64_t applied_;
  uint64_t installed_ = 0;  // index of the last snapshot that was installed

  std::optional<SnapshotOffer> offered_;  // follower: the last one given out
  std::vector<Message> messages_now_;
  std::vector<Message> messages_after_sync_;
  std::vector<ReadState> read_states_;
  std::vector<uint64_t> reads_dropped_;
  std::vector<uint64_t> snapshots_needed_;
  std::optional<SnapshotOffer> snapshot_offered_;
  SoftState told_;  // the last soft state given out
};

}  // namespace raft
