#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {

const std::vector<WorkloadType>& workload_types() {
  static const std::vector<WorkloadType> types{
      {"mutex", make_mutex, false},
      {"shared_mutex", make_shared_mutex, false},
      {"multi_mutex", make_multi_mutex, false},
      {"semaphore", make_semaphore, false},
      {"election", make_election, false},
      {"leader_view", make_leader_view, true},
      {"queue", make_queue, false},
      {"priority_queue", make_priority_queue, false},
      {"counter", make_counter, false},
      {"keys", make_keys, false},
      {"responses", make_responses, false},
      {"barrier", make_barrier, false},
      {"double_barrier", make_double_barrier, false},
      {"watch", make_watch, true},
      {"discovery", make_discovery, true},
      {"config", make_config, true},
      {"layers", make_layers, true},
      {"claims", make_claims, false},
      {"priority_claims", make_priority_claims, false},
  };
  return types;
}

}  // namespace sim::sdk
