#include "sim/sdk/members.h"

#include <algorithm>
#include <utility>

#include "auth/password.h"
#include "base/check.h"
#include "base/log.h"
#include "sim/cluster.h"
#include "sim/requests/commands.h"
#include "sim/sdk/members/client_port.h"

namespace sim::sdk {

namespace {

using conclavepb::AuthChange;

constexpr std::chrono::milliseconds kSweepInterval{250};
constexpr std::chrono::seconds kSetupTimeout{30};
constexpr const char* kOperatorKey = "operator";  // each write of the operator also puts this key

member::Options member_options(size_t node, size_t nodes) {
  member::Options options = cluster_options(node, nodes);
  // The server's own simulations cover its storage. Here, that work would only cost time.
  const member::Options usual;
  options.row_checks = {.at_start = member::RowChecks::AtStart::kOff};
  options.snapshot_count = 200;
  options.checkpoint_from_bytes = usual.checkpoint_from_bytes;
  options.store_wal_bytes_max = usual.store_wal_bytes_max;
  return options;
}

const std::string& password_hash() {
  static const std::string hash = [] {
    constexpr uint32_t kLowestCost = 4;
    SeededRandom random(1);
    return auth::hash_password(kPassword, auth::new_salt(kLowestCost, random)).value();
  }();
  return hash;
}

conclavepb::Entry auth_change(AuthChange::Kind kind, const std::string& user = "", const std::string& role = "") {
  conclavepb::Entry entry;
  AuthChange& change = *entry.mutable_auth_change();
  change.set_kind(kind);
  change.set_user(user);
  change.set_role(role);
  if (kind == AuthChange::ADD_USER) change.set_password_hash(password_hash());
  return entry;
}

// An empty bound is open.
authpb::Permission key_range(const std::string& from = "", const std::string& to = "") {
  authpb::Permission range;
  range.set_permtype(authpb::Permission::READWRITE);
  range.set_key(from.empty() ? std::string(1, '\0') : from);
  range.set_range_end(to.empty() ? std::string(1, '\0') : to);
  return range;
}

bool has_all_keys(const authpb::Permission& range) { return range.key() == range.range_end(); }

conclavepb::Entry permission_change(Members::Permission permission, authpb::Permission range = key_range()) {
  const bool revokes = permission == Members::Permission::kNone;
  auto entry = auth_change(revokes ? AuthChange::REVOKE_PERMISSION : AuthChange::GRANT_PERMISSION, "", kUser);
  if (permission == Members::Permission::kRead) range.set_permtype(authpb::Permission::READ);
  *entry.mutable_auth_change()->mutable_permission() = std::move(range);
  return entry;
}

conclavepb::Entry end_of_identities() {
  conclavepb::Entry entry;
  entry.mutable_client_change()->set_kind(conclavepb::ClientChange::END_ALL);
  return entry;
}

class SimulatedMembers final : public Members {
 public:
  explicit SimulatedMembers(const Options& options)
      : options_(options), nodes_(options.size), cluster_(options.seed, options.size, member_options) {
    cluster_.after_step = [this](size_t index, const char*) {
      if (index < nodes_.size() && cluster_.is_up(index)) serve(index);
    };
    cluster_.before_down = [this](size_t index) {
      if (nodes_[index].process != 0) nodes_[index].port->close(!nodes_[index].powered_off);
      nodes_[index].process = 0;
    };
    CHECK(cluster_.run_until([this] { return all_ready(); }, kSetupTimeout), options.seed);
    if (options.authentication) enable_authentication();
  }

  ~SimulatedMembers() override {
    for (size_t i = 0; i < nodes_.size(); ++i) {
      nodes_[i].powered_off = true;  // the clients are gone, and must get no reset
      cluster_.kill(i);
    }
  }

  Time now() override { return cluster_.clock.monotonic(); }
  void spend(Time time) override { cluster_.clock.advance(time); }

  void step(Time wake_at) override {
    const bool sweeps = now() >= next_sweep_;
    if (sweeps) next_sweep_ = now() + kSweepInterval;
    if (identities_ == Identities::kRestored && cluster_.leader()) end_restored_identities();
    bool received = false;
    for (size_t i = 0; i < nodes_.size(); ++i) {
      if (nodes_[i].process == 0 || !cluster_.is_up(i)) continue;
      if (sweeps) nodes_[i].port->sweep();
      received = nodes_[i].port->poll() || received;
    }
    // A response that was sent just now may be due before `wake_at`.
    if (!sweeps && !received) cluster_.step(std::min(wake_at, next_sweep_));
  }

  Reach reach(size_t index) const override {
    if (nodes_[index].process != 0) return Reach::kListening;
    return nodes_[index].powered_off ? Reach::kSilent : Reach::kRefusing;
  }
  uint64_t process(size_t index) const override { return nodes_[index].process; }
  std::weak_ptr<MemberCall> accept(size_t index, RequestHead head, Respond respond) override {
    CHECK(cluster_.is_up(index), index);
    return nodes_[index].port->accept(std::move(head), std::move(respond));
  }

  void freeze(size_t index) override {
    if (cluster_.is_up(index)) cluster_.pause(index);
  }
  void kill(size_t index) override {
    cluster_.node(index).wanted = false;
    cluster_.kill(index);
  }
  void power_off(size_t index) override {
    nodes_[index].powered_off = true;
    cluster_.node(index).wanted = false;
    cluster_.crash(index);
  }
  void isolate(size_t index) override {
    for (size_t other = 0; other < nodes_.size(); ++other) {
      if (other != index) cluster_.network.cut_off(place(index), {place(other)});
    }
    nodes_[index].isolated = true;
  }
  void stop_applying(size_t index) override { set_apply_slowdown(index, Machine::kStopped); }
  void recover(size_t index) override {
    set_apply_slowdown(index, 1);
    if (cluster_.node(index).paused) cluster_.resume(index);
    cluster_.node(index).wanted = true;
    nodes_[index].powered_off = nodes_[index].isolated = false;
    cluster_.network.heal_all();
    for (size_t i = 0; i < nodes_.size(); ++i) {
      if (nodes_[i].isolated) isolate(i);
      if (const auto defect = nodes_[i].defect) impair(i, *defect);
    }
  }
  void impair(size_t index, Defect defect) override {
    constexpr uint64_t kSlowSyncMicroseconds = 200'000;
    nodes_[index].defect = defect;
    if (defect == Defect::kSlowDisk) cluster_.node(index).machine->disk_speed.sync_min_us = kSlowSyncMicroseconds;
    if (defect == Defect::kHungLog) slow_down(index, "wal", Machine::kStopped);
    if (defect == Defect::kHungStore) slow_down(index, "apply", Machine::kStopped);
    if (defect == Defect::kHungRaft) slow_down(index, "raft", Machine::kStopped);
    for (size_t other = 0; other < nodes_.size(); ++other) {
      if (other != index && defect == Defect::kCannotSend) cluster_.network.cut(place(index), place(other));
      if (other != index && defect == Defect::kCannotReceive) cluster_.network.cut(place(other), place(index));
    }
  }

  void write(const std::vector<Edit>& edits) override {
    etcdserverpb::TxnRequest txn;
    txn.add_success()->mutable_request_put()->set_key(kOperatorKey);
    for (const Edit& edit : edits) {
      if (edit.value) {
        *txn.add_success()->mutable_request_put() = command::put(edit.key, *edit.value, edit.lease).put();
      } else {
        txn.add_success()->mutable_request_delete_range()->set_key(edit.key);
      }
    }
    propose(command::txn(std::move(txn)));
  }
  void revoke(int64_t lease) override { propose(command::revoke(lease)); }
  void compact(int64_t revision) override {
    histories_.back().compacted = std::max(histories_.back().compacted, revision);
    propose(command::compaction(revision));
  }
  void permit(Permission permission) override {
    propose(permission_change(permission));
    const auto leader = cluster_.leader();
    if (!leader || !options_.authentication) return;
    const auth::StatePtr state = cluster_.member(*leader).auth().state();
    for (const authpb::Permission& range : state->role(kUser)->permissions()) {
      if (!has_all_keys(range)) propose(permission_change(Permission::kNone, range));
    }
  }
  // The grants precede the revocation, so the other keys stay readable throughout.
  void permit_all_but(const std::string& prefix) override {
    std::string end = prefix;
    ++end.back();
    permit(Permission::kReadWrite);
    propose(permission_change(Permission::kReadWrite, key_range("", prefix)));
    propose(permission_change(Permission::kReadWrite, key_range(end, "")));
    propose(permission_change(Permission::kNone));
  }
  void evict_clients() override {
    if (!options_.etcd_features) propose(end_of_identities());
  }

  void probe(size_t index, int64_t lease, std::function<void()> applied) override {
    if (nodes_[index].process == 0 || !cluster_.is_up(index)) return;
    if (const auto leader = cluster_.leader()) {
      const member::Member& leading = cluster_.member(*leader);
      const member::RaftStatus raft = leading.state().raft;
      if (raft.applied_term < raft.term || !leading.leases().find(lease)) return;
    }
    conclavepb::Entry entry = command::txn({});
    entry.set_internal(true);
    cluster_.member(index).propose(std::move(entry),
                                   [applied = std::move(applied)](const Result<apply::Message>& result) {
                                     if (result) applied();
                                   });
  }

  void back_up() override {
    for (size_t i = 0; i < nodes_.size(); ++i) nodes_[i].backup = cluster_.node(i).machine->disk().clone();
    backup_revision_ = histories_.back().revision();
  }

  void restore(bool new_cluster_id) override {
    for (size_t i = 0; i < nodes_.size(); ++i) {
      cluster_.kill(i);
      cluster_.replace_machine(i, std::move(nodes_[i].backup));
    }
    cluster_id_offset_ += new_cluster_id;
    if (!options_.etcd_features) identities_ = Identities::kRestored;
    histories_.push_back(histories_.back().until(backup_revision_));
  }

  const std::deque<History>& histories() const override { return histories_; }

  bool converged(std::optional<size_t> except) override {
    if (!all_ready(except)) return false;
    const uint64_t last = cluster_.member(except == 0U ? 1 : 0).state().raft.last_index;
    for (size_t i = 0; i < nodes_.size(); ++i) {
      if (i == except) continue;
      const member::Member::State state = cluster_.member(i).state();
      if (state.raft.last_index != last || state.published.applied_index != last) return false;
    }
    return true;
  }

  std::optional<size_t> leases() override {
    const auto leader = cluster_.leader();
    return leader ? std::optional(cluster_.member(*leader).leases().list().size()) : std::nullopt;
  }

  std::optional<Permission> permission() override {
    const auto leader = cluster_.leader();
    if (!leader) return std::nullopt;
    const auto applied = [this](size_t index) { return cluster_.member(index).state().published.applied_index; };
    size_t newest = *leader;  // unless its store hangs
    for (size_t i = 0; i < nodes_.size(); ++i) {
      if (cluster_.is_up(i) && applied(i) > applied(newest)) newest = i;
    }
    const auth::StatePtr state = cluster_.member(newest).auth().state();
    const auto& ranges = state->role(kUser)->permissions();
    if (ranges.size() != 1 || !has_all_keys(ranges[0])) return Permission::kNone;
    return ranges[0].permtype() == authpb::Permission::READ ? Permission::kRead : Permission::kReadWrite;
  }

  std::optional<size_t> leader() override { return cluster_.leader(); }

  uint64_t trace() const override { return cluster_.trace(); }
  std::string failure() const override { return cluster_.stopped() ? cluster_.faults().front() : ""; }

 private:
  enum class Identities : uint8_t { kCurrent, kRestored, kEnding };

  struct Node {
    std::unique_ptr<ClientPort> port;  // closed while `process` is zero
    uint64_t process = 0;
    bool powered_off = false;
    bool isolated = false;
    std::optional<Defect> defect;
    std::unique_ptr<MemoryDisk> backup;
  };

  static SimulatedNetwork::Node place(size_t index) { return static_cast<SimulatedNetwork::Node>(index); }

  void slow_down(size_t index, std::string_view stage_name, int64_t factor) {
    Machine& machine = *cluster_.node(index).machine;
    for (size_t stage = 0; stage < machine.stage_count(); ++stage) {
      if (machine.stage_name(stage) == stage_name) machine.slow_down(stage, factor);
    }
  }
  void set_apply_slowdown(size_t index, int64_t factor) {
    for (const char* stage : {"apply", "stall"}) slow_down(index, stage, factor);
  }

  bool all_ready(std::optional<size_t> except = std::nullopt) {
    for (size_t i = 0; i < nodes_.size(); ++i) {
      if (i != except && (nodes_[i].process == 0 || !cluster_.member(i).state().ready)) return false;
    }
    return true;
  }

  void serve(size_t index) {
    Node& node = nodes_[index];
    member::Member& member = cluster_.member(index);
    if (node.process == 0 && identities_ == Identities::kCurrent) {
      node.process = cluster_.node(index).starts;
      node.port = std::make_unique<ClientPort>(
          member, cluster_.clock, cluster_.node(index).machine->disk(),
          ClientPort::Options{cluster_.random.next(), options_.etcd_features, cluster_id_offset_});
    }
    if (member.revision() > histories_.back().revision()) record(member);
  }

  void record(member::Member& member) {
    History& history = histories_.back();
    const int64_t first = history.revision() + 1;
    const auto reader = member.reader();
    const auto append = [&history](const mvcc::EventBatch& batch) {
      CHECK(batch.revision == history.revision() + 1, batch.revision);
      Commit commit{.revision = batch.revision};
      for (const mvcc::Event& event : batch.events) {
        const mvcc::KeyValue& kv = *event.kv;
        commit.by_operator = commit.by_operator || kv.key == kOperatorKey;
        commit.changes.push_back({kv.key, kv.value, kv.create_revision, batch.revision, kv.lease, event.is_delete});
      }
      history.append(std::move(commit));
      return true;
    };
    const Status read = reader->history(
        first, reader->at().revision, [](std::string_view) { return true; }, append);
    CHECK(read.has_value(), read.error().message);
    for (int64_t revision = first; revision <= history.revision(); ++revision) on_commit(history.commit(revision));
  }

  void propose(
      conclavepb::Entry entry, member::Done done = [](const Result<apply::Message>&) {}) {
    entry.set_internal(true);
    if (const auto leader = cluster_.leader()) cluster_.member(*leader).propose(std::move(entry), std::move(done));
  }

  // The backup is a copy of the disks, and so has the identities that a real restore omits. The client ports stay
  // closed until they have ended.
  void end_restored_identities() {
    identities_ = Identities::kEnding;
    propose(end_of_identities(), [this](const Result<apply::Message>& ended) {
      identities_ = ended ? Identities::kCurrent : Identities::kRestored;
    });
  }

  void enable_authentication() {
    for (const conclavepb::Entry& entry :
         {auth_change(AuthChange::ADD_USER, "root"), auth_change(AuthChange::GRANT_ROLE, "root", "root"),
          auth_change(AuthChange::ADD_USER, kUser), auth_change(AuthChange::ADD_ROLE, "", kUser),
          auth_change(AuthChange::GRANT_ROLE, kUser, kUser), permission_change(Permission::kReadWrite),
          auth_change(AuthChange::ENABLE)}) {
      bool applied = false;
      propose(entry, [&applied](const Result<apply::Message>& result) {
        CHECK(result.has_value(), result.error().message);
        applied = true;
      });
      CHECK(cluster_.run_until([&applied] { return applied; }, kSetupTimeout), options_.seed);
    }
  }

  const Options options_;
  std::vector<Node> nodes_;
  std::deque<History> histories_{1};
  int64_t backup_revision_ = 0;
  uint64_t cluster_id_offset_ = 0;
  Identities identities_ = Identities::kCurrent;
  Time next_sweep_{};
  Cluster cluster_;
};

}  // namespace

std::unique_ptr<Members> Members::start(const Options& options) {
  static const Status quiet = open_log({.level = LogLevel::kError, .json = false});  // each crash logs warnings
  CHECK(quiet.has_value());
  return std::make_unique<SimulatedMembers>(options);
}

}  // namespace sim::sdk
