// A workload uses one recipe from every application, and checks what the SDK reported against the history.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "sim/sdk/history.h"

namespace sim::sdk {

class App;
class Simulation;

inline constexpr std::size_t kWatchMessageBytesMax = 192 << 10;  // lowered, so that one value can exceed it

class Workload {
 public:
  virtual ~Workload() = default;

  virtual void start(App& app) = 0;  // spawns tasks, which end when Simulation::loading is false
  virtual void tick() {}             // about ten times per second, as the operator
  virtual void on_commit(const Commit& /*commit*/) {}
  // After healing, once all tasks have ended: returns what has not converged yet, or nothing.
  virtual std::string why_unsettled() { return {}; }
  virtual void check() {}  // at the end of the run
};

struct WorkloadType {
  const char* name;
  std::unique_ptr<Workload> (*make)(Simulation& sim);
  // Its invariants need the client to notice each restore, which only a new cluster ID guarantees.
  bool needs_visible_restore;
};
const std::vector<WorkloadType>& workload_types();

std::unique_ptr<Workload> make_mutex(Simulation& sim);
std::unique_ptr<Workload> make_shared_mutex(Simulation& sim);
std::unique_ptr<Workload> make_multi_mutex(Simulation& sim);
std::unique_ptr<Workload> make_semaphore(Simulation& sim);
std::unique_ptr<Workload> make_election(Simulation& sim);
std::unique_ptr<Workload> make_leader_view(Simulation& sim);
std::unique_ptr<Workload> make_queue(Simulation& sim);
std::unique_ptr<Workload> make_priority_queue(Simulation& sim);
std::unique_ptr<Workload> make_claims(Simulation& sim);
std::unique_ptr<Workload> make_priority_claims(Simulation& sim);
std::unique_ptr<Workload> make_counter(Simulation& sim);
std::unique_ptr<Workload> make_keys(Simulation& sim);
std::unique_ptr<Workload> make_responses(Simulation& sim);
std::unique_ptr<Workload> make_barrier(Simulation& sim);
std::unique_ptr<Workload> make_double_barrier(Simulation& sim);
std::unique_ptr<Workload> make_watch(Simulation& sim);
std::unique_ptr<Workload> make_discovery(Simulation& sim);
std::unique_ptr<Workload> make_config(Simulation& sim);
std::unique_ptr<Workload> make_layers(Simulation& sim);

}  // namespace sim::sdk
