#include "member/member.h"

#include <algorithm>

#include "base/check.h"
#include "base/log.h"
#include "base/text.h"
#include "member/consensus/raft_messages.h"
#include "member/data/forced_start.h"
#include "member/data/log_binding.h"
#include "member/data/origin.h"
#include "member/data/revision_jump.h"
#include "member/member_of.h"

namespace member {
namespace {

raft::Config raft_config(const Options& options, uint64_t id) {
  raft::Config config;
  config.id = id;
  config.heartbeat_ticks = 1;
  config.election_ticks = static_cast<uint32_t>(options.election_timeout / options.heartbeat_interval);
  config.kept_for_catching_up.bytes_max = options.log_memory_bytes;
  return config;
}

raft::Restored restored_of(DataFolder& folder, const std::vector<apply::Member>& members) {
  raft::Restored restored;
  restored.hard_state = folder.contents.hard_state;
  restored.base_index = folder.contents.base_index;
  restored.base_term = folder.contents.base_term;
  restored.entries = std::move(folder.contents.entries);
  restored.applied = folder.store->meta().applied_index;
  // A folder of a release that did not begin behind the founding entry: a member that joins must get a snapshot all the
  // same.
  if (restored.base_index == 0 && restored.applied > 0) {
    restored.base_index = restored.entries.front().index;
    restored.base_term = restored.entries.front().term;
    restored.entries.erase(restored.entries.begin());
  }
  // The store may be ahead of the commit index that was logged: what is applied was committed.
  restored.hard_state.commit = std::max(restored.hard_state.commit, restored.applied);
  restored.membership = membership_of(members);
  return restored;
}

wal::StoreMark logged(const store::Mark& mark) {
  return {mark.applied, mark.salt1, mark.salt2, mark.frames, mark.done};
}

}  // namespace

MemberOf::MemberOf(World& world, const Options& options, metrics::Registry& metrics, Surroundings around)
    : world_(world),
      options_(options),
      around_(std::move(around)),
      meters_{metrics},
      apply_meter_(world.clock, metrics, *around_.activity, options.slow_apply_from),
      pause_(metrics.histogram("conclave_store_pause_duration_seconds",
                               "Time that writes were stalled while a store checkpoint finished.",
                               metrics::exponential_buckets(0.001, 2, 14))),
      failed_(metrics.counter("etcd_server_proposals_failed_total", "The total number of failed proposals seen.")),
      compactor_(options.auto_compaction) {
  around_.activity->no_leader.set(true, world.clock.monotonic());
  failure_.on_failure = [this](const Error& error) {
    waiters_.fail_all({Code::kUnavailable, kErrorStopped});
    around_.on_failure(error);
  };
  failure_.on_out_of_space = [this] { waiters_.fail_waiting({Code::kUnavailable, kErrorDiskFullInFlight}); };
}

MemberOf::~MemberOf() { stop(); }

Status MemberOf::open() {
  std::optional<Founding> founding;
  const auto find_identity = [&]() -> Status {
    TRY_ASSIGN(founding, found(options_, around_.ask_cluster));
    return {};
  };
  TRY_ASSIGN(folder_, open_data_folder(world_, options_, find_identity));
  if (founding) folder_.contents.identity = founding->identity;
  TRY(open_parts());
  if (founding) TRY(bootstrap(*founding));
  if (folder_.lacks_founding) TRY(log_founding({}));
  TRY_ASSIGN(const auto membership, apply::Members::parse(folder_.store->meta().membership));
  TRY(check_membership(membership));
  if (!founding) TRY(check_unrecorded_origin(world_.disk, options_, cluster_id(), membership.list()));
  TRY(bind_log(world_.disk, options_));
  TRY(apply_force_flag(world_.disk, options_, member_id(), membership.list(), [this] { return go_on_alone(); }));
  TRY(record_origin(world_.disk, options_));  // only now: a forced copy has durably dropped its peers
  TRY(load_tokens());
  build_stages();
  next_request_ = world_.random.next() | 1;
  lease_prefix_ = world_.random.next() >> 49;
  // Behind those of the last start, unless it granted more than 256 a millisecond.
  next_lease_ =
      static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(world_.clock.wall()).count()) << 8;
  log_info("member opened", {{"data_dir", options_.data_dir},
                             {"member_id", member_id()},
                             {"cluster_id", cluster_id()},
                             {"members", applier_->members().size()},
                             {"applied_index", folder_.store->meta().applied_index},
                             {"revision", folder_.store->meta().revision},
                             {"keys", active_.key_count()},
                             {"leases", leases_.size()}});
  folder_.store.reset();
  return {};
}

Status MemberOf::check_membership(const apply::Members& membership) const {
  const auto members = membership.list();
  const auto own = std::ranges::find(members, member_id(), &apply::Member::id);
  if (own != members.end() && own->folder_id != 0 && own->folder_id != folder_.id) {
    return ::fail(Code::kFailedPrecondition, options_.data_dir + ": " + other_folder(member_id()));
  }
  if (own == members.end()) {
    const bool removed = std::ranges::binary_search(membership.removed(), member_id());
    return ::fail(
        Code::kFailedPrecondition,
        options_.data_dir + ": " +
            (removed
                 ? kErrorRemoved
                 : "the Raft log's member is not in the stored membership: log and store belong to different members"));
  }
  return {};
}

Status MemberOf::open_parts() {
  TRY_ASSIGN(auto loaded, IndexedStore::load(folder_.store, options_, leases_));
  active_.replace(std::move(loaded));
  hub_ = watch::Hub::make(active_, {.watcher_buffer_bytes = options_.watcher_buffer_bytes,
                                    .progress_interval = options_.watch_progress_interval});
  const auto awaited = [this](uint64_t proposer, uint64_t request_id) {
    return proposer == member_id() && waiters_.contains(request_id);
  };
  TRY_ASSIGN(once::Table clients,
             once::Table::load(*folder_.store, options_.client_table_bytes.value_or(once::kTableBytesMax)));
  applier_ = std::make_unique<apply::Applier>(
      apply::Applier::Parts{.store = *folder_.store,
                            .mvcc = active_,
                            .leases = leases_,
                            .hub = *hub_,
                            .responses = {awaited, options_.response_bytes_max},
                            .batch_bytes_max = kBytesPerBatchMax,
                            .executed = std::bind_front(&ApplyMeter::entry_executed, &apply_meter_)},
      std::move(clients));
  return {};
}

// The members must be in the database file, synced, before the log exists: there is no entry to apply them from. One
// that joins knows whom to talk to; its state comes with a snapshot.
Status MemberOf::bootstrap(const Founding& founding) {
  const uint64_t index = founding.joins ? 0 : kFoundingIndex;
  TRY(applier_->bootstrap(founding.members, index, index == 0 ? 0 : kFoundingTerm));
  TRY_ASSIGN(const auto begun, folder_.store->begin_checkpoint());
  std::optional<store::Mark> mark;
  if (begun) {
    TRY_ASSIGN(mark, folder_.store->run_checkpoint());
  }
  folder_.store->end_checkpoint();
  TRY(create_log(world_, options_, folder_));
  wal::WalBatch batch;
  if (mark) batch.mark = logged(*mark);
  return founding.joins ? folder_.wal->append(batch) : log_founding(std::move(batch));
}

Status MemberOf::log_founding(wal::WalBatch batch) {
  const auto mark = batch.mark;
  batch = founding_batch();
  batch.mark = mark;
  TRY(folder_.wal->append(batch));
  folder_.contents.base_index = kFoundingIndex;
  folder_.contents.base_term = kFoundingTerm;
  folder_.contents.hard_state = *batch.hard_state;
  return {};
}

// --force-new-cluster: this member's word counts alone from here on. What it has is kept, also what was never
// committed; changes of the membership among that are dropped.
Status MemberOf::go_on_alone() {
  log_warn(
      "--force-new-cluster: this member now forms a one-member cluster. If a majority of the others is running, they "
      "continue as a separate cluster and the data diverges; keep all data directories until one cluster is chosen",
      {{"member_id", member_id()}, {"members_dropped", applier_->members().size() - 1}});
  TRY(applier_->leave_alone(member_id(), std::max(folder_.contents.hard_state.term, kFoundingTerm)));
  wal::WalBatch batch;  // from the first change on: what is written there supersedes all behind it
  for (LogEntry& entry : folder_.contents.entries) {
    if (entry.index <= folder_.store->meta().applied_index) continue;
    if (entry.type == EntryType::kMembership) {
      entry.type = EntryType::kCommand;
      entry.data = std::make_shared<const Bytes>();
    } else if (batch.entries.empty()) {
      continue;
    }
    batch.entries.push_back(entry);
  }
  if (auto ending = entry_ending_identities(folder_.contents, applier_->once_stats().table.enabled)) {
    folder_.contents.entries.push_back(*ending);
    batch.entries.push_back(std::move(*ending));
  }
  return checkpoint_now(std::move(batch));
}

// Makes what the store holds durable, and logs `batch` with the marks.
Status MemberOf::checkpoint_now(wal::WalBatch batch) {
  TRY_ASSIGN(const auto begun, folder_.store->begin_checkpoint());
  if (begun) {
    batch.mark = logged(*begun);
    TRY(folder_.wal->append(batch));
    TRY_ASSIGN(const auto done, folder_.store->run_checkpoint());
    batch = {};
    batch.mark = logged(done);
  }
  folder_.store->end_checkpoint();
  return folder_.wal->append(batch);
}

void MemberOf::build_stages() {
  if (around_.network) network_ = around_.network(cluster_id(), member_id(), folder_.id);
  const Propose propose = std::bind_front(&MemberOf::propose_entry, this);
  alarms_.emplace(*applier_, propose);
  once_.emplace(*applier_, world_.random, propose, meters_.registry);
  quota_.emplace(Quota::Parts{world_.clock, active_, *alarms_, member_id(), options_.quota_bytes}, propose);
  write_queue_.emplace(WriteQueue::Parts{
      .clock = world_.clock,
      .data = active_,
      .quota = *quota_,
      .waiters = waiters_,
      .copied_bytes_max = options_.response_bytes_max,
      .propose = [this](Command command) { return loop_->propose(std::move(command)); },
      .defer = [this](std::function<void()> work) { return reads_->push(std::move(work)); },
      .refuse_unless_repeat = std::bind_front(&OnceProposer::refuse_unless_repeat, &*once_),
  });
  wal_.emplace(
      std::move(folder_.wal), world_.clock, failure_, meters_.registry, around_.activity->wal_sync,
      [this](raft::BatchNumber batch) { loop_->persisted(batch); },
      [this](const raft::Message& message) { send(network_.get(), message); });
  apply_.emplace(ApplyStage::Parts{
      .clock = world_.clock,
      .failure = failure_,
      .waiters = waiters_,
      .applier = *applier_,
      .gate = gate_,
      .meter = apply_meter_,
      .member_id = member_id(),
      .slices_below_bytes = options_.checkpoint_from_bytes,
      .applied = [this](AppliedNote note) { loop_->applied(std::move(note)); },
      .checkpoint_needed = [this] { checkpoint_->wake(); },
      .urgent_compaction_bytes = options_.compact_before_quota ? options_.quota_bytes / 5 * 4 : INT64_MAX,
  });
  checkpoint_.emplace(CheckpointStage::Parts{
      .clock = world_.clock,
      .failure = failure_,
      .store = [this] { return active_.store(); },
      .gate = gate_,
      .log = [this](WalStage::Job job) { wal_->push(std::move(job)); },
      .wake_apply = [this] { apply_->wake(); },
      .pause_seconds = pause_,
      .from_bytes = options_.checkpoint_from_bytes,
      .pause_below_bytes = options_.checkpoint_pause_below_bytes,
      .entries_kept = options_.snapshot_count,
      .bytes_kept = options_.log_bytes_kept,
  });
  watch_.emplace(world_.clock, *hub_, [this](Time now) { return housekeeping(now); });
  reads_.emplace();
  build_snapshot_stages();
  build_loop();
  switch_.emplace(SnapshotSwitch::Parts{
      .world = world_,
      .options = options_,
      .failure = failure_,
      .active = active_,
      .applier = *applier_,
      .receiver = *receiver_,
      .loop = *loop_,
      .apply = *apply_,
      .check_membership = [this](const apply::Members& membership) { return check_membership(membership); },
      .installed = around_.on_snapshot_installed,
  });
  build_hash_check();
  build_stall_monitor();
}

void MemberOf::build_stall_monitor() {
  stall_monitor_.emplace(StallMonitor::Parts{
      .clock = world_.clock,
      .failure = failure_,
      .options = options_,
      .log = {&*loop_, &*wal_},
      .store = {&*apply_, &*checkpoint_},
      .snapshots = {&*receiver_, &*switch_},
      .all = working_stages(),
      .checkpoint = *checkpoint_,
      .raft = [this] { return loop_->status(); },
      .set_pace = [this](const raft::Pace& pace) { loop_->set_pace(pace); },
      .refusing =
          [this](const Stall& stall) {
            waiters_.fail_waiting({Code::kUnavailable, kErrorTimeout});  // they may still be applied
            loop_->refuse_reads({Code::kUnavailable, stall.message});
            around_.on_stalled(stall);
          },
  });
  stall_monitor_->add_metrics(meters_.registry);
}

void MemberOf::build_hash_check() {
  hash_check_.emplace(HashCheck::Parts{
      .clock = world_.clock,
      .failure = failure_,
      .options = options_,
      .member_id = member_id(),
      .network = network_.get(),
      .applier = *applier_,
      .data = active_,
      .loop = *loop_,
      .set_alarm = std::bind_front(&AlarmKeeper::set, &*alarms_),
      .on_diverged = around_.on_diverged,
  });
}

void MemberOf::build_snapshot_stages() {
  const auto send = [this](uint64_t to, Bytes frame) {
    return network_ && network_->send(to, Network::Lane::kSnapshot, std::move(frame));
  };
  snapshots_.emplace(SnapshotMaker::Parts{
      .clock = world_.clock,
      .failure = failure_,
      .disk = world_.disk,
      .store = [this] { return active_.store(); },
      .data_dir = options_.data_dir,
      .cluster_id = cluster_id(),
      .hold_compaction =
          [this](bool held) {
            applier_->hold_compaction(held);
            if (!held) apply_->go_on_with_slices();
          },
      .send = send,
      // Otherwise the leader would repeat its offer forever.
      .snapshot_gone = [this](uint64_t member) { loop_->snapshot_made(member, std::nullopt); },
  });
  receiver_.emplace(SnapshotReceiver::Parts{
      .clock = world_.clock,
      .failure = failure_,
      .disk = world_.disk,
      .options = options_,
      .cluster_id = cluster_id(),
      .send = send,
      .built =
          [this](SnapshotReceiver::Built built) {
            count_received_snapshot(true);
            switch_->begin(std::move(built));
          },
      .failed =
          [this](const Generation&, const Error&) {
            count_received_snapshot(false);
            loop_->fetch_failed();
          },
  });
  backlog_.emplace(BacklogStage::Parts{
      .disk = world_.disk,
      .data_dir = options_.data_dir,
      .read = [this](raft::BacklogRead read, raft::Log run) { loop_->backlog_read(read, std::move(run)); },
      .failed = [this] { loop_->backlog_failed(); },
  });
}

void MemberOf::count_received_snapshot(bool succeeded) {
  const std::vector<metrics::Label> from = {{"From", hex_text(snapshot_sender_.load())}};
  meters_.registry.counter("etcd_network_snapshot_receive_success", "Snapshots received from a leader.", from)
      .add(succeeded ? 1 : 0);
  meters_.registry
      .counter("etcd_network_snapshot_receive_failures", "Snapshot transfers from a leader that failed.", from)
      .add(succeeded ? 0 : 1);
}

void MemberOf::build_loop() {
  raft::Restored restored = restored_of(folder_, applier_->members());
  raft::Config config = raft_config(options_, member_id());
  // Every log that has a later term has the jump as the first such entry, so exactly one jump commits.
  config.first_command = [this, recovery_term = applier_->recovery_term()](uint64_t last_term) {
    if (recovery_term == 0 || last_term > recovery_term) return Bytes();
    return revision_jump(world_.clock.wall(), active_.published().revision).SerializeAsString();
  };
  loop_.emplace(
      options_, std::move(config), std::move(restored),
      Loop::Parts{
          .clock = world_.clock,
          .random = world_.random,
          .failure = failure_,
          .waiters = waiters_,
          .leases = leases_,
          .network = network_.get(),
          .persist = [this](WalStage::Job job) { wal_->push(std::move(job)); },
          .commit = [this](std::vector<LogEntry> committed) { apply_->push(std::move(committed)); },
          .members = [this] { return applier_->members(); },
          .members_changed = [this] { tell_network(); },
          .snapshot_needed = [this](uint64_t to, uint64_t index_min) { make_snapshot(to, index_min); },
          .snapshot_offered =
              [this](const raft::SnapshotOffer& offer) {
                snapshot_sender_ = offer.from;
                receiver_->offer(offer.from, {.term = offer.point.term, .index = offer.point.index});
              },
          .hashes_reported = [this](uint64_t from, auto report) { hash_check_->receive(from, std::move(report)); },
          .leader_changed =
              [this](bool has_leader) { around_.activity->no_leader.set(!has_leader, world_.clock.monotonic()); },
          .backlog = [this](raft::BacklogWork work) { return backlog_->push(std::move(work)); },
          .has_watchers = [this] { return hub_->has_watchers(); },
      });
}

void MemberOf::add_alarm_metrics(metrics::Registry& metrics) {
  for (const auto kind : {etcdserverpb::NOSPACE, etcdserverpb::CORRUPT}) {
    const auto active = [this, kind] {
      const auto matches = [kind](const auto& alarm) { return apply::public_kind(alarm.alarm()) == kind; };
      return std::ranges::any_of(alarms(), matches) ? 1.0 : 0.0;
    };
    metrics.gauge("conclave_alarm_active", "1 if this alarm is active for any member.", active,
                  {{"alarm", etcdserverpb::AlarmType_Name(kind)}});
  }
  metrics.gauge("conclave_member_diverged", "1 if this member's data differs from the majority's.",
                [this] { return hash_check_->is_diverged() ? 1.0 : 0.0; });
  metrics.gauge("conclave_hash_check_verified_index",
                "The last log index at which a majority had this member's incremental hash.",
                [this] { return static_cast<double>(hash_check_->integrity().verified_index); });
  metrics.gauge("conclave_hash_check_verified_revision",
                "The last revision at which a majority had this member's hash of all rows.",
                [this] { return static_cast<double>(hash_check_->integrity().verified_revision); });
}

std::vector<Stage*> MemberOf::stages() {
  std::vector<Stage*> all = working_stages();
  all.push_back(&*stall_monitor_);  // last, as stop() expects
  return all;
}

std::vector<Stage*> MemberOf::working_stages() {
  return {&*loop_,      &*wal_,      &*apply_,  &*checkpoint_, &*watch_,  &*reads_,
          &*snapshots_, &*receiver_, &*switch_, &*hash_check_, &*backlog_};
}

void MemberOf::start() {
  for (Stage* stage : stages()) threads_.emplace_back(*stage, world_.clock);
  for (StageThread& thread : threads_) thread.start();
  if (Status connected = connect(); !connected) failure_.stop(connected.error());
}

void MemberOf::refuse() {
  waiters_.fail_all({Code::kUnavailable, kErrorStopped});
  loop_->refuse({Code::kUnavailable, kErrorStopped});
}

void MemberOf::stop() {
  if (std::exchange(stopped_, true) || !loop_) return;
  if (network_) network_->stop();
  waiters_.fail_all({Code::kUnavailable, kErrorStopped});
  if (!threads_.empty()) threads_.back().stop();  // the stall monitor, which would report the stopped stages
  for (StageThread& thread : threads_) thread.stop();
  wal_->seal();
}

Result<std::unique_ptr<Member>> Member::open(World& world, const Options& options, metrics::Registry& metrics,
                                             Surroundings around) {
  auto member = std::make_unique<MemberOf>(world, options, metrics, std::move(around));
  TRY(member->open());
  member->add_alarm_metrics(metrics);
  return std::unique_ptr<Member>(std::move(member));
}

}  // namespace member
