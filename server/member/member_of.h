// The one Member there is: the stages of one data folder, wired together. Private to this folder.
//   member.cc            opens, wires, starts and stops
//   member_requests.cc   what clients ask for
//   member_auth.cc       tokens
//   member_network.cc    what other members send
//   housekeeping.cc      what a member does by itself from time to time
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "member/alarms/quota.h"
#include "member/alarms/write_queue.h"
#include "member/consensus/backlog_stage.h"
#include "member/consensus/loop.h"
#include "member/consensus/wal_stage.h"
#include "member/data/data_folder.h"
#include "member/data/founding.h"
#include "member/integrity/hash_check.h"
#include "member/member.h"
#include "member/once_proposer.h"
#include "member/runtime/active_store.h"
#include "member/runtime/request_meters.h"
#include "member/runtime/stage_thread.h"
#include "member/snapshot_switch.h"
#include "member/snapshots/snapshot_make.h"
#include "member/snapshots/snapshot_receive.h"
#include "member/stages/apply_stage.h"
#include "member/stages/checkpoint_stage.h"
#include "member/stages/compactor.h"
#include "member/stages/read_stage.h"
#include "member/stages/stall_monitor.h"
#include "member/stages/watch_stage.h"

namespace member {

class MemberOf final : public Member, private Network::Receiver {
 public:
  MemberOf(World& world, const Options& options, metrics::Registry& metrics, Surroundings around);
  ~MemberOf() override;

  Status open();
  void add_alarm_metrics(metrics::Registry& metrics);

  Status connect() override;
  void start() override;
  void refuse() override;
  void stop() override;
  std::vector<Stage*> stages() override;

  void propose(conclavepb::Entry command, Done done, Wanted wanted = {}) override;
  void change_membership(conclavepb::MembershipChange change, Done done, Wanted wanted) override;
  void transfer_leadership(uint64_t to, std::function<void(Status)> done) override;
  void linearize(std::function<void(Status)> done) override;
  bool linearizable_now() const override { return loop_->is_whole_quorum(); }
  std::unique_ptr<mvcc::Reader> reader() override { return active_.reader(); }
  int64_t revision() const override { return active_.published().revision; }
  void keep_alive(int64_t lease, KeptAlive done) override;
  std::optional<int64_t> renew_at_once(int64_t lease) override { return loop_->renew_at_once(lease); }
  void remaining(int64_t lease, Remaining done) override;
  const lease::Table& leases() const override { return leases_; }
  int64_t new_lease_id() override;
  void save(std::function<void(Result<SavedStreamPtr>)> done) override;
  void read_saved(const SavedStream& stream, uint64_t offset, std::function<void(Result<Bytes>)> done) override;
  void defragment(std::function<void(Status)> done) override;
  void damaged(const Error& error) override { failure_.report(error); }
  watch::Hub& watches() override { return *hub_; }
  auth::Authority& auth() override { return applier_->auth(); }
  const auth::Sessions& sessions() const override { return sessions_; }
  State state() const override;
  Status serving() const override;
  Status data_trusted() const override { return hash_check_->serving(); }
  std::optional<Stall> stall() const override { return stall_monitor_->stall(); }
  uint64_t term() const override { return loop_->term(); }
  bool is_learner() const override { return loop_->is_learner(); }
  uint64_t cluster_id() const override { return folder_.contents.identity.cluster_id; }
  uint64_t member_id() const override { return folder_.contents.identity.member_id; }
  std::vector<apply::Member> members() const override { return applier_->members(); }
  std::vector<etcdserverpb::AlarmMember> alarms() const override { return applier_->alarms(); }
  const Options& options() const override { return options_; }

 private:
  // member.cc
  Status open_parts();
  Status check_membership(const apply::Members& membership) const;
  Status bootstrap(const Founding& founding);
  Status log_founding(wal::WalBatch batch);
  Status go_on_alone();
  Status checkpoint_now(wal::WalBatch batch);
  void build_stages();
  void build_snapshot_stages();
  void count_received_snapshot(bool succeeded);
  void build_loop();
  void build_hash_check();
  void build_stall_monitor();
  std::vector<Stage*> working_stages();
  void submit(Command command, Done done, Wanted wanted, WriteGrowth growth = {});
  void propose_entry(conclavepb::Entry command, Done done, Wanted wanted);

  // member_auth.cc
  Status load_tokens();
  void replicate_tokens(Time lead);
  void renew_tokens(Time now);

  // member_network.cc
  void on_frame(uint64_t from, Network::Lane lane, Bytes frame) override;
  void on_unreachable(uint64_t peer) override;
  void on_disconnected(uint64_t peer) override;
  void on_removed(uint64_t peer) override;
  void on_other_folder() override;
  void describe_cluster(Network::Question question, std::function<void(Bytes)> answer) override;
  void tell_network();
  void make_snapshot(uint64_t to, uint64_t index_min);

  // housekeeping.cc
  Time housekeeping(Time now);
  void announce();
  void compact_automatically(Time now);

  World& world_;
  const Options options_;
  const Surroundings around_;
  RequestMeters meters_;
  ApplyMeter apply_meter_;
  std::atomic<uint64_t> snapshot_sender_{0};
  metrics::Histogram& pause_;
  metrics::Counter& failed_;
  Failure failure_;
  Waiters waiters_;
  PauseGate gate_;
  DataFolder folder_;  // its log and store belong to wal_ and active_ once open() has returned
  lease::Table leases_;
  ActiveStore active_;
  std::unique_ptr<watch::Hub> hub_;
  std::unique_ptr<apply::Applier> applier_;
  std::unique_ptr<Network> network_;
  auth::Sessions sessions_{options_.auth_token_ttl};
  uint64_t tokens_follow_index_ = 0;  // of the last snapshot offered; snapshot stage only
  std::optional<WalStage> wal_;
  std::optional<ApplyStage> apply_;
  std::optional<CheckpointStage> checkpoint_;
  std::optional<WatchStage> watch_;
  std::optional<ReadStage> reads_;
  std::optional<SnapshotMaker> snapshots_;
  std::optional<SnapshotReceiver> receiver_;
  std::optional<BacklogStage> backlog_;
  std::optional<Loop> loop_;
  std::optional<SnapshotSwitch> switch_;
  std::optional<HashCheck> hash_check_;
  std::optional<StallMonitor> stall_monitor_;
  Compactor compactor_;
  std::optional<AlarmKeeper> alarms_;
  std::optional<OnceProposer> once_;
  std::optional<Quota> quota_;
  std::optional<WriteQueue> write_queue_;
  std::deque<StageThread> threads_;
  std::atomic<uint64_t> next_request_{1};
  uint64_t lease_prefix_ = 0;  // drawn at each start, 15 bits: other members count from somewhere else
  std::atomic<uint64_t> next_lease_{1};
  // Housekeeping, on the watch stage.
  Time renew_tokens_at_{};
  std::atomic<bool> announced_{false};
  std::atomic<bool> announcing_{false};
  bool stopped_ = false;
};

}  // namespace member
