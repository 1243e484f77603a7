#include "sim/cluster_run.h"

#include "history/linearizability.h"
#include "history/revision_check.h"
#include "sim/liveness/combined_faults.h"
#include "sim/liveness/liveness.h"

namespace sim {
namespace {

using std::chrono::seconds;

constexpr uint64_t kLittleLogMemory = 2 << 10;  // makes snapshots and the leader's backlog common
constexpr int64_t kSmallClientTable = 7 << 10;  // makes eviction common, also of clients with open writes

bool evicts_clients(const RunOptions& options) { return options.seed % 3 == 0; }

class Run {
 public:
  explicit Run(const RunOptions& options)
      : options_(options),
        cluster_(options.seed, options.nodes,
                 [&options](size_t node, size_t nodes) {
                   member::Options member = cluster_options(node, options.members > 0 ? options.members : nodes);
                   if (options.seed % 5 == 2) member.log_memory_bytes = kLittleLogMemory;
                   if (evicts_clients(options)) member.client_table_bytes = kSmallClientTable;
                   return member;
                 }),
        invariants_(cluster_),
        clients_(cluster_, invariants_, result_.record),
        watchers_(cluster_, 6),
        leases_(cluster_, result_.record),
        locks_(cluster_, result_.record),
        once_(cluster_, evicts_clients(options)),
        membership_(cluster_, invariants_, options.members > 0 ? options.members : options.nodes),
        faults_(cluster_, options.faults ? *options.faults : Faults::some(cluster_.random)) {
    cluster_.after_step = [this](size_t node, const char* what) {
      if (std::string_view(what) == "backlog" && cluster_.node(node).machine->disk().unlinked_bytes() > 0) {
        ++result_.backlog_steps;
      }
      invariants_.check(node);
      clients_.look_for_leader(node);
      note_leadership();
    };
    cluster_.before_down = [this](size_t node) {
      clients_.member_down(node);
      watchers_.member_down(node);
      locks_.member_down(node);
    };
  }

  RunResult run() {
    work();
    faults_.heal();
    if (options_.liveness) check_liveness();
    if (options_.combined_faults) check_combined_faults();
    settle();
    if (!cluster_.stopped()) check();
    result_.faults = cluster_.faults();
    if (cluster_.stopped()) result_.recent = cluster_.recent();
    result_.trace = cluster_.trace();
    result_.steps = cluster_.steps();
    result_.virtual_time = cluster_.clock.monotonic();
    result_.operations = result_.record.operations.size();
    result_.acknowledged = clients_.acknowledged();
    result_.parked = clients_.parked();
    result_.given_up_parked = clients_.given_up_parked();
    result_.faults_injected = faults_.injected();
    result_.txns = clients_.txns();
    result_.once = once_.ledger().counts();
    result_.slow_links = faults_.slow_links();
    result_.joins_without_quorum = membership_.joins_without_quorum();
    result_.leaders = invariants_.leaders();
    result_.contents_compared = invariants_.contents_compared();
    result_.membership_changes = membership_.changes();
    result_.replacements = cluster_.replacements();
    for (size_t i = 0; i < cluster_.size(); ++i) {  // while those are alive whom it may still answer
      if (cluster_.node(i).is_open()) cluster_.kill(i);
    }
    return std::move(result_);
  }

 private:
  // Leases do not end while nobody leads.
  void note_leadership() {
    const auto now = cluster_.clock.monotonic();
    if (!led_) leaderless_ += now - looked_;
    looked_ = now;
    const auto leader = cluster_.leader();
    led_ = leader && cluster_.member(*leader).state().published.applied_term == cluster_.member(*leader).term();
  }

  // For each change of the leader what is not checkpointed (0.4 of a TTL of seven seconds), and some for stuck disks.
  std::chrono::nanoseconds lease_late_max() const {
    return seconds(10) + leaderless_ + seconds(3) * static_cast<int64_t>(invariants_.leaders());
  }

  void act_as_a_client() {
    SeededRandom& random = cluster_.random;
    switch (random.below(8)) {
      case 0:
      case 1:
        clients_.act();
        break;
      case 2:
        watchers_.act();
        break;
      case 3:
        leases_.act();
        break;
      case 4:
        locks_.act();
        break;
      case 5:
        if (random.below(4) == 0) once_.act();
        break;
      default:
        break;
    }
  }

  void work() {
    SeededRandom& random = cluster_.random;
    while (cluster_.steps() < options_.steps && !cluster_.stopped()) {
      cluster_.step();
      act_as_a_client();
      if (random.below(options_.steps_per_fault) == 0) faults_.act();
      if (random.below(64) == 0) faults_.end_the_due();
      if (options_.members > 0 && random.below(50) == 0) membership_.act();
    }
  }

  void check_liveness() {
    const auto running = [this] {
      for (size_t i = 0; i < cluster_.size(); ++i) {
        if (!cluster_.is_up(i) || cluster_.node(i).machine->busy_until() > cluster_.clock.monotonic()) return false;
      }
      return led_;
    };
    bool ready = cluster_.run_until(running, seconds(30));
    if (ready && cluster_.random.below(2) == 0) {
      leave_a_member_behind();
      ready = cluster_.run_until(running, seconds(30));
    }
    if (!ready) return cluster_.fault("no leader before the liveness phase");
    liveness_.run([this] { act_as_a_client(); });
    result_.lasting_faults = liveness_.injected();
  }

  void check_combined_faults() {
    settle();
    if (cluster_.stopped()) return;
    combined_faults_.run();
    result_.lasting_faults = combined_faults_.injected();
  }

  // It then has to catch up, possibly from a faulty leader.
  void leave_a_member_behind() {
    const auto behind = static_cast<SimulatedNetwork::Node>(cluster_.random.below(cluster_.size()));
    for (SimulatedNetwork::Node other = 0; other < cluster_.size(); ++other) cluster_.network.cut_off(behind, {other});
    for (int i = 0; i < 2000 && !cluster_.stopped(); ++i) {
      cluster_.step();
      act_as_a_client();
    }
    cluster_.network.heal_all();
  }

  bool all_up_and_equal() {
    std::optional<uint64_t> applied;  // a member that has just joined stands at 0
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (!cluster_.node(i).wanted) continue;
      if (!cluster_.is_up(i)) return false;
      const auto state = cluster_.member(i).state();
      if (state.raft.leader == raft::kNobody || state.proposals_waiting > 0) return false;
      if (!applied) applied = state.published.applied_index;
      if (state.published.applied_index != *applied || state.raft.commit_index != *applied) return false;
    }
    return true;
  }

  // With everything healed, the cluster answers again, members become equal, leases end and watches hear all of it.
  void settle() {
    const auto wait = [this](const char* what, seconds within, auto done) {
      if (!cluster_.run_until(done, within) && !cluster_.stopped()) {
        cluster_.fault(std::string("after everything was healed, in ") + std::to_string(within.count()) +
                       " s: " + what);
      }
    };
    membership_.stop();
    wait("no leader", seconds(30), [this] {
      if (options_.members > 0 && cluster_.random.below(20) == 0) membership_.act();  // a quorum may need a joiner
      const auto leader = cluster_.leader();
      return leader && cluster_.member(*leader).state().published.applied_term == cluster_.member(*leader).term();
    });
    wait("requests that are left unanswered", seconds(30), [this] {
      clients_.give_up_the_late();
      return clients_.is_idle();
    });
    wait("identified writes that get no outcome", seconds(30), [this] { return once_.settle(); });
    if (options_.members > 0) {
      wait("machines that are neither in nor out", seconds(60), [this] {
        if (cluster_.random.below(20) == 0) membership_.act();
        return membership_.is_settled();
      });
    }
    wait("leases that nobody renews do not end", seconds(60), [this] { return leases_.all_over(); });
    wait("members that do not become equal", seconds(30), [this] { return all_up_and_equal(); });
    wait("watches that do not hear everything", seconds(60), [this] {
      if (cluster_.random.below(20) == 0) watchers_.read_all();
      const auto leader = cluster_.leader();
      // Equal again: a member that started meanwhile has told the others its name.
      return leader && watchers_.have_heard(cluster_.member(*leader).state().published.revision) && all_up_and_equal();
    });
  }

  // Without the keys of the lock clients, the probes and the exactly-once clients, which are not in the record of
  // operations.
  static history::Events of_recorded_keys(const history::Events& events) {
    history::Events recorded;
    for (const auto& [revision, all] : events) {
      for (const history::Event& event : all) {
        const bool of_locks = event.kv.key.starts_with("lock/") || event.kv.key.starts_with("fenced/");
        if (!of_locks && !event.kv.key.starts_with(Probe::kPrefix) && !event.kv.key.starts_with(OnceClients::kPrefix))
          recorded[revision].push_back(event);
      }
    }
    return recorded;
  }

  void hold(const char* what, const history::Verdict& verdict) {
    if (verdict.kind == history::Verdict::Kind::kViolation) cluster_.fault(std::string(what) + ": " + verdict.text);
  }

  void check() {
    invariants_.check_equal();
    if (!clients_.learn_events()) return cluster_.fault("nobody knows what happened");
    const history::Events& events = clients_.events();
    history::Record& record = result_.record;
    record.watches = watchers_.records();
    add_lease_sightings(record, record.watches);
    once_.ledger().check(events);
    locks_.finish();
    hold("locks", history::check_locks(record.holds, record.uses));
    const history::Events written = of_recorded_keys(events);
    hold("revisions", history::check_revisions(record.operations, &written));
    hold("linearizability", history::check_linearizable(record.operations));
    const int64_t last = events.empty() ? 0 : events.rbegin()->first;
    for (const history::WatchRecord& watch : record.watches) {
      // One that was last heard to be compacted starts behind it; what it missed there it was told.
      hold("watch", history::check_watch(watch, events, last));
    }
    hold("leases", history::check_leases(record.lease_calls, record.lease_sightings,
                                         {.late_max = lease_late_max(), .unknown_within = seconds(20)}));
  }

  const RunOptions options_;
  RunResult result_;
  Cluster cluster_;
  Invariants invariants_;
  Clients clients_;
  Watchers watchers_;
  LeaseClients leases_;
  LockClients locks_;
  OnceClients once_;
  Membership membership_;
  Faults faults_;
  Liveness liveness_{cluster_};
  CombinedFaults combined_faults_{cluster_};
  bool led_ = false;
  std::chrono::nanoseconds looked_{};
  std::chrono::nanoseconds leaderless_{};
};

}  // namespace

RunResult run_cluster(const RunOptions& options) { return Run(options).run(); }

}  // namespace sim
