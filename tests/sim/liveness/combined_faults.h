// A liveness phase in which a minority is dead, and any of the other members have slow or hanging disks.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "sim/cluster.h"
#include "sim/liveness/probe.h"

namespace sim {

// Must outlive the members.
class CombinedFaults {
 public:
  explicit CombinedFaults(Cluster& cluster) : cluster_(cluster) {}

  // Needs a leader, and all members running. Reports violations to the cluster, and removes the faults at the end.
  void run();
  // The kinds of the injected faults, such as "leader: dead".
  const std::vector<std::string>& injected() const { return injected_; }

 private:
  static constexpr member::Time kHangs = member::Time::max();
  struct Fault {
    member::Time sync{};  // added to each sync, or kHangs for the Raft log
    bool dead = false;
  };

  void choose_faults(size_t leader);
  void slow_down_disks(bool slow);
  void stop_the_dead();
  void interrupt_the_network();
  void run_for(member::Time time);
  void open_session(size_t leader);
  void renew_session(size_t node);
  void check_session();
  void check_writes();
  member::Time needed_sync() const;
  void report(const std::string& violation);

  Cluster& cluster_;
  std::vector<Fault> faults_;  // by member
  bool outage_ = false;        // all links fail for long enough to cause an election
  std::vector<std::string> injected_;
  std::string description_;
  std::deque<Probe> probes_;    // by member
  member::Time write_bound_{};  // kHangs: no quorum can sync
  uint64_t commit_index_ = 0;
  member::Time committed_at_{};
  member::Time longest_commit_pause_{};
  std::optional<member::Time> renewed_at_;  // when the last successful keepalive was sent; empty: no session
  member::Time excused_until_{};            // the session may be lost if it was not renewed since
};

}  // namespace sim
