#include "sim/liveness/liveness.h"

#include <algorithm>

namespace sim {
namespace {

constexpr std::chrono::seconds kLivenessPhase{45};
constexpr std::chrono::seconds kServiceBound{10};
// A member that needs a snapshot depends on the leader's background stages, whose stall takes longer to detect.
constexpr std::chrono::seconds kCatchUpBound{25};
constexpr std::chrono::milliseconds kProbeInterval{500};
constexpr int kLoadsPerProbe = 20;
constexpr int64_t kStageSlowdown = 100;
constexpr uint64_t kTermsPerFaultMax = 3;  // a vote can be split

}  // namespace

void Liveness::run(const std::function<void()>& load) {
  const uint64_t first_term = term();
  for (size_t node = 0; node < cluster_.size(); ++node) probes_.emplace_back(cluster_, node);
  inject_faults();
  const member::Time end = cluster_.clock.monotonic() + kLivenessPhase;
  while (cluster_.clock.monotonic() < end && !cluster_.stopped()) {
    for (Probe& probe : probes_) probe.poll();
    check_services();
    for (int i = 0; i < kLoadsPerProbe; ++i) {
      load();
      const member::Time next = cluster_.clock.monotonic() + kProbeInterval / kLoadsPerProbe;
      while (cluster_.clock.monotonic() < next && !cluster_.stopped()) cluster_.step(next);
    }
  }
  check_no_silent_failure();
  if (term() > first_term + kTermsPerFaultMax * injected_.size()) report("elections are repeated");
  heal();
}

void Liveness::inject_faults() {
  SeededRandom& random = cluster_.random;
  bound_ = kServiceBound;
  const size_t leader = cluster_.leader().value_or(0);
  const size_t count = 1 + random.below(cluster_.size() / 2);
  while (injected_.size() < count) {
    const size_t node = random.below(2) == 0 ? leader : random.below(cluster_.size());
    if (!faulty_.insert(node).second) continue;
    const std::string fault =
        random.below(4) == 0 ? cut_links(node, count == 1 && random.below(2) == 0) : slow_a_stage(node);
    injected_.push_back((node == leader ? "leader: " : "follower: ") + fault);
  }
}

std::string Liveness::slow_a_stage(size_t node) {
  constexpr size_t kStagesOfWrites = 4;  // raft, wal, apply and checkpoint come first, and are chosen more often
  SeededRandom& random = cluster_.random;
  Machine& machine = *cluster_.node(node).machine;
  const size_t stage = random.below(random.below(2) == 0 ? kStagesOfWrites : machine.stage_count());
  const bool stops = random.below(3) != 0;
  machine.slow_down(stage, stops ? Machine::kStopped : kStageSlowdown);
  const std::string name = machine.stage_name(stage);
  if (name == "snapshot" || name == "backlog") bound_ = kCatchUpBound;
  return name + (stops ? " stops" : " is slow");
}

std::string Liveness::cut_links(size_t node, bool only_one) {
  const bool outgoing = cluster_.random.below(2) == 0;
  const size_t chosen = (node + 1 + cluster_.random.below(cluster_.size() - 1)) % cluster_.size();
  for (size_t other = 0; other < cluster_.size(); ++other) {
    if (other == node || (only_one && other != chosen)) continue;
    cluster_.network.cut(static_cast<SimulatedNetwork::Node>(outgoing ? node : other),
                         static_cast<SimulatedNetwork::Node>(outgoing ? other : node));
  }
  if (only_one) {
    link_ = {node, chosen};
    faulty_.clear();
  }
  return std::string(outgoing ? "cannot send to " : "cannot receive from ") + (only_one ? "one peer" : "any peer");
}

void Liveness::check_services() {
  for (size_t node = 0; node < probes_.size(); ++node) {
    const std::string_view service = probes_[node].overdue(bound_);
    if (service.empty() || faulty_.contains(node)) continue;
    if (!link_ || (node != link_->first && node != link_->second)) {
      return report(std::string(service) + " are overdue on healthy member " + std::to_string(node));
    }
    faulty_.insert(node);
    link_.reset();
  }
}

// A member that has not served for long must make its clients move.
void Liveness::check_no_silent_failure() {
  for (const size_t node : faulty_) {
    const member::Member& member = cluster_.member(node);
    const std::string_view service = probes_[node].overdue(kCatchUpBound);
    if (service.empty() || !member.serving() || member.state().raft.leader == raft::kNobody) continue;
    report("member " + std::to_string(node) + " accepts clients, but its " + std::string(service) + " are overdue");
  }
}

void Liveness::heal() {
  cluster_.network.heal_all();
  for (size_t node = 0; node < cluster_.size(); ++node) {
    probes_[node].close_watch();
    Machine& machine = *cluster_.node(node).machine;
    for (size_t stage = 0; stage < machine.stage_count(); ++stage) machine.slow_down(stage, 1);
  }
}

void Liveness::report(const std::string& violation) {
  if (cluster_.stopped()) return;
  std::string faults;
  for (const std::string& fault : injected_) faults += "; " + fault;
  cluster_.fault(violation + faults);
}

uint64_t Liveness::term() {
  uint64_t highest = 0;
  for (size_t node = 0; node < cluster_.size(); ++node) highest = std::max(highest, cluster_.member(node).term());
  return highest;
}

}  // namespace sim
