conclave_library(sim_network SOURCES network.cc DEPS base)
target_include_directories(conclave_sim_network PUBLIC ${PROJECT_SOURCE_DIR}/tests)
conclave_library(sim SOURCES machine.cc simulation.cc workload.cc DEPS sim_network member)
target_include_directories(conclave_sim PUBLIC ${PROJECT_SOURCE_DIR}/tests)
conclave_library(sim_cluster
  SOURCES cluster.cc cluster_clients.cc cluster_faults.cc cluster_invariants.cc cluster_locks.cc
          cluster_membership.cc cluster_run.cc cluster_sessions.cc records.cc requests.cc
  DEPS sim history)
conclave_test(sim_cluster_test SOURCES cluster_test.cc DEPS sim_cluster LABELS sim slow)
conclave_test(sim_member_tests PER_FILE sim_ DEPS sim rpc LABELS sim
  SOURCES damage_test.cc network_test.cc power_test.cc serving_test.cc service.cc)
file(GLOB etcd_record CONFIGURE_DEPENDS etcd_record/*_test.cc)
conclave_test(sim_scenario_tests PER_FILE sim_ DEPS sim_cluster LABELS sim
  SOURCES cut_points.cc scenario.cc watch_client.cc ${etcd_record}
          cut_points_test.cc parked_test.cc quorum_test.cc slow_link_test.cc snapshot_switch_test.cc stranger_test.cc)
