conclave_library(sim_network SOURCES network.cc DEPS base)
target_include_directories(conclave_sim_network PUBLIC ${PROJECT_SOURCE_DIR}/tests)
conclave_library(sim SOURCES machine.cc simulation.cc workload.cc DEPS sim_network member)
target_include_directories(conclave_sim PUBLIC ${PROJECT_SOURCE_DIR}/tests)
conclave_library(sim_cluster
  SOURCES cluster.cc cluster_clients.cc cluster_faults.cc cluster_invariants.cc cluster_locks.cc
          cluster_membership.cc cluster_run.cc cluster_sessions.cc records.cc requests.cc
  DEPS sim history)
conclave_test(sim_power_test SOURCES power_test.cc DEPS sim LABELS sim TIMEOUT 900)
conclave_test(sim_damage_test SOURCES damage_test.cc DEPS sim LABELS sim TIMEOUT 900)
conclave_test(sim_serving_test SOURCES serving_test.cc service.cc DEPS sim rpc LABELS sim)
conclave_test(sim_network_test SOURCES network_test.cc DEPS sim_network LABELS sim)
conclave_test(sim_cluster_test SOURCES cluster_test.cc DEPS sim_cluster LABELS sim TIMEOUT 900)
conclave_test(sim_cut_points_test
  SOURCES cut_points_test.cc cut_points.cc scenario.cc watch_client.cc
  DEPS sim_cluster LABELS sim TIMEOUT 900)
conclave_test(sim_recovery_test
  SOURCES quorum_test.cc slow_link_test.cc scenario.cc watch_client.cc DEPS sim_cluster LABELS sim TIMEOUT 900)
conclave_test(sim_parked_test SOURCES parked_test.cc scenario.cc watch_client.cc DEPS sim_cluster LABELS sim)
conclave_test(sim_stranger_test SOURCES stranger_test.cc scenario.cc watch_client.cc DEPS sim_cluster LABELS sim)
conclave_test(sim_etcd_record_test
  SOURCES etcd_record/etcd_record_disk_test.cc etcd_record/etcd_record_lease_test.cc etcd_record/etcd_record_member_test.cc
          etcd_record/etcd_record_read_test.cc etcd_record/etcd_record_watch_test.cc snapshot_switch_test.cc
          cut_points.cc scenario.cc watch_client.cc
  DEPS sim_cluster LABELS sim TIMEOUT 900)
