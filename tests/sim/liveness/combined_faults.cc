#include "sim/liveness/combined_faults.h"

#include <algorithm>
#include <cmath>
#include <ranges>

#include "sim/requests/commands.h"

namespace sim {
namespace {

using namespace std::chrono_literals;

constexpr member::Time kPollInterval = 500ms;
constexpr member::Time kTransferStart = 200ms;  // from a quorum's commit to the successor's campaign
constexpr int64_t kSessionLease = int64_t{1} << 50;
constexpr std::chrono::seconds kSessionTtl = 10s;
// Clients renew after a third of the TTL, so a longer pause ends some session.
constexpr member::Time kRenewalPauseMax = kSessionTtl * 2 / 3;
// The bounds on recovery are this, and so many of the slowest syncs that a quorum needs.
constexpr member::Time kRecoveryWithFastDisks = 10s;
constexpr int kSyncsPerElection = 10;
// A hanging leader first waits for ten commits, a member that needs a snapshot builds a new store, and a committed
// write can wait for a checkpoint of the store.
constexpr int kSyncsPerSlowRecovery = 40;
constexpr uint64_t kTermsPerPhaseMax = 6;

// From 125 ms to 8 s, with each doubling equally likely.
member::Time random_sync(SeededRandom& random) {
  return std::chrono::duration_cast<member::Time>(125ms * std::exp2(static_cast<double>(random.below(601)) / 100));
}

}  // namespace

void CombinedFaults::run() {
  const auto stalled = [this](size_t node) { return cluster_.member(node).stall().has_value(); };
  const auto recovered = [&] { return std::ranges::none_of(std::views::iota(size_t{0}, cluster_.size()), stalled); };
  if (!cluster_.run_until(recovered, 30s)) return report("a member stays stalled after the earlier faults");
  const size_t leader = cluster_.leader().value_or(0);
  const uint64_t first_term = cluster_.member(leader).term();
  open_session(leader);
  for (size_t node = 0; node < cluster_.size(); ++node) probes_.emplace_back(cluster_, node);
  choose_faults(leader);
  const member::Time sync = needed_sync();
  const bool leader_hangs = faults_[leader].sync == kHangs;
  const auto bound = [sync](int syncs) { return sync == kHangs ? kHangs : kRecoveryWithFastDisks + syncs * sync; };
  const member::Time usual_bound = bound(leader_hangs ? kSyncsPerSlowRecovery : kSyncsPerElection);
  write_bound_ = bound(kSyncsPerSlowRecovery);
  committed_at_ = cluster_.clock.monotonic();
  const uint64_t snapshots = cluster_.replacements();
  // A leader that hangs permanently must be replaced, even if that takes slow voters longer than a session allows.
  if (leader_hangs && sync > 1s && sync != kHangs) excused_until_ = member::kWhenWoken;

  // The members fail before the disks slow down, or afterwards if their death cannot disturb a transfer.
  const bool deaths_first = !faults_[leader].dead && cluster_.random.below(2) == 0;
  if (deaths_first) stop_the_dead();
  slow_down_disks(true);
  run_for(std::chrono::milliseconds(cluster_.random.below(6000)));
  if (!deaths_first) stop_the_dead();
  if (outage_) interrupt_the_network();
  run_for(30s + (sync == kHangs ? 0s : usual_bound));
  while (cluster_.clock.monotonic() - committed_at_ > usual_bound && !cluster_.stopped()) run_for(kPollInterval);
  if (longest_commit_pause_ > usual_bound && cluster_.replacements() == snapshots)
    report("commits paused for too long");

  const std::optional<size_t> last = cluster_.leader();
  if (sync != kHangs && (!last || faults_[*last].sync == kHangs)) report("no member that can sync leads");
  if (last && cluster_.member(*last).term() > first_term + kTermsPerPhaseMax) report("elections are repeated");
  slow_down_disks(false);
  for (size_t node = 0; node < cluster_.size(); ++node) {
    probes_[node].close_watch();
    cluster_.node(node).wanted = true;
  }
}

void CombinedFaults::choose_faults(size_t leader) {
  SeededRandom& random = cluster_.random;
  faults_.resize(cluster_.size());
  outage_ = random.below(4) == 0;
  if (outage_) injected_.emplace_back("outage");
  description_ = outage_ ? "; outage" : "";
  const member::Time shared_sync = random.below(4) == 0 ? random_sync(random) : 0s;
  for (size_t left = cluster_.size() / 2; left > 0; --left) {
    if (random.below(4) >= (outage_ ? 3U : 1U))
      faults_[random.below(3) == 0 ? leader : random.below(cluster_.size())].dead = true;
  }
  for (size_t node = 0; node < cluster_.size(); ++node) {
    Fault& fault = faults_[node];
    if (!fault.dead && random.below(2) == 0) fault.sync = random.below(5) == 0 ? kHangs : random_sync(random);
    if (shared_sync > 0s) fault.sync = shared_sync;
    if (!fault.dead && fault.sync == 0s) continue;
    const char* kind = fault.sync == kHangs ? "log hangs" : "slow syncs";
    injected_.push_back(std::string(node == leader ? "leader: " : "follower: ") + (fault.dead ? "dead" : kind));
    description_ += "; " + std::to_string(node) + " is a " + injected_.back();
    if (!fault.dead && fault.sync != kHangs) description_ += " of " + std::to_string(fault.sync / 1ms) + " ms";
  }
}

void CombinedFaults::slow_down_disks(bool slow) {
  for (size_t node = 0; node < cluster_.size(); ++node) {
    Machine& machine = *cluster_.node(node).machine;
    const member::Time sync = faults_[node].sync;
    if (sync != kHangs) {
      machine.disk_speed.sync_min_us = slow ? sync / 1us : 0;
      continue;
    }
    for (size_t stage = 0; stage < machine.stage_count(); ++stage) {
      if (std::string_view(machine.stage_name(stage)) == "wal") machine.slow_down(stage, slow ? Machine::kStopped : 1);
    }
  }
}

void CombinedFaults::stop_the_dead() {
  const std::optional<size_t> leader = cluster_.leader();
  const uint64_t term = leader ? cluster_.member(*leader).term() : 0;
  const member::Time now = cluster_.clock.monotonic();
  for (size_t node = 0; node < cluster_.size(); ++node) {
    if (!faults_[node].dead) continue;
    probes_[node].close_watch();
    cluster_.node(node).wanted = false;
    cluster_.random.below(2) == 0 ? cluster_.kill(node) : cluster_.crash(node);
  }
  // The death of the leader makes an election unavoidable. That of a voter can break a transfer that has just begun.
  run_for(kTransferStart);
  bool election = !leader || faults_[*leader].dead;
  for (size_t node = 0; node < cluster_.size(); ++node) {
    election = election || (cluster_.is_up(node) && cluster_.member(node).term() > term);
  }
  if (election) excused_until_ = std::max(excused_until_, now + kTransferStart);
}

void CombinedFaults::interrupt_the_network() {
  constexpr member::Time kOutage = 2500ms;
  excused_until_ = std::max(excused_until_, cluster_.clock.monotonic() + kOutage);
  for (SimulatedNetwork::Node one = 0; one < cluster_.size(); ++one) {
    for (SimulatedNetwork::Node other = 0; other < one; ++other) cluster_.network.cut_off(one, {other});
  }
  run_for(kOutage);
  cluster_.network.heal_all();
}

void CombinedFaults::run_for(member::Time time) {
  const member::Time end = cluster_.clock.monotonic() + time;
  while (cluster_.clock.monotonic() < end && !cluster_.stopped()) {
    for (size_t node = 0; node < cluster_.size(); ++node) {
      if (!cluster_.is_up(node)) continue;
      probes_[node].poll();
      renew_session(node);
    }
    const member::Time next = std::min(end, cluster_.clock.monotonic() + kPollInterval);
    while (cluster_.clock.monotonic() < next && !cluster_.stopped()) cluster_.step(next);
    check_session();
    check_writes();
  }
}

void CombinedFaults::open_session(size_t leader) {
  const member::Time now = cluster_.clock.monotonic();
  cluster_.member(leader).propose(command::grant(kSessionLease, kSessionTtl.count()),
                                  [this, now](const Result<apply::Message>& granted) {
                                    if (granted) renewed_at_ = now;
                                  });
  if (!cluster_.run_until([this] { return renewed_at_.has_value(); }, 10s)) report("the session was not granted");
}

void CombinedFaults::renew_session(size_t node) {
  const member::Time now = cluster_.clock.monotonic();
  cluster_.member(node).keep_alive(kSessionLease, [this, now](const Result<int64_t>& ttl) {
    if (ttl && *ttl > 0) renewed_at_ = std::max(renewed_at_.value_or(now), now);
  });
}

// Keepalives need no disk, so the session survives for as long as the leader stays.
void CombinedFaults::check_session() {
  if (!renewed_at_ || *renewed_at_ <= excused_until_) return;
  if (cluster_.clock.monotonic() - *renewed_at_ > kRenewalPauseMax) report("a change of leader cost a session");
}

void CombinedFaults::check_writes() {
  const member::Time now = cluster_.clock.monotonic();
  for (size_t node = 0; node < cluster_.size(); ++node) {
    const uint64_t index = cluster_.is_up(node) ? cluster_.member(node).state().raft.commit_index : 0;
    if (index > commit_index_) committed_at_ = now;
    commit_index_ = std::max(commit_index_, index);
  }
  longest_commit_pause_ = std::max(longest_commit_pause_, now - committed_at_);
  // A write counts once a watch delivers it, because on slow disks the request times out earlier.
  const auto served = [this](const Probe& probe) { return probe.event_delay() <= write_bound_; };
  if (std::ranges::none_of(probes_, served)) report("writes are overdue on all members");
}

member::Time CombinedFaults::needed_sync() const {
  std::vector<member::Time> syncs;
  for (const Fault& fault : faults_) syncs.push_back(fault.dead ? kHangs : fault.sync);
  std::ranges::sort(syncs);
  return syncs[syncs.size() / 2];
}

void CombinedFaults::report(const std::string& violation) {
  if (!cluster_.stopped()) cluster_.fault(violation + description_);
}

}  // namespace sim
