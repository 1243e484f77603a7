conclave_library(sim_network SOURCES network.cc DEPS base)
target_include_directories(conclave_sim_network PUBLIC ${PROJECT_SOURCE_DIR}/tests)
conclave_library(sim SOURCES machine.cc simulation.cc workload.cc DEPS sim_network member)
target_include_directories(conclave_sim PUBLIC ${PROJECT_SOURCE_DIR}/tests)
conclave_library(sim_cluster
  SOURCES cluster.cc cluster_clients.cc cluster_faults.cc cluster_invariants.cc cluster_locks.cc
          cluster_membership.cc cluster_run.cc cluster_sessions.cc records.cc requests/requests.cc once/clients.cc
          once/ledger.cc liveness/combined_faults.cc liveness/liveness.cc liveness/probe.cc
  DEPS sim history)
conclave_test(sim_cluster_test SOURCES cluster_test.cc DEPS sim_cluster LABELS sim slow)
conclave_test(sim_member_tests PER_FILE sim_ DEPS sim rpc LABELS sim
  SOURCES damage_test.cc network_test.cc power_test.cc serving_test.cc service.cc)
file(GLOB scenarios CONFIGURE_DEPENDS availability/*_test.cc etcd_record/*_test.cc liveness/*_test.cc once/*_test.cc
  requests/*_test.cc unattended/*_test.cc)
conclave_test(sim_scenario_tests PER_FILE sim_ DEPS sim_cluster LABELS sim
  SOURCES cut_points.cc scenario.cc watch_client.cc cut_points_test.cc parked_test.cc stranger_test.cc ${scenarios})
if(CONCLAVE_TESTS)
  set_tests_properties(sim_cluster_test sim_damage_test PROPERTIES COST 900 LABELS "sim;slow")
  # The largest cases are tests of their own. All take every seed, because they assert what their seeds cover.
  set(linearizable Cluster.IsLinearizable*)
  set(liveness Cluster.AMajorityServes*)
  set(combined Cluster.AQuorumServes*)
  set_tests_properties(sim_cluster_test PROPERTIES ENVIRONMENT "CONCLAVE_SAMPLE_STRIDE=1;GTEST_FILTER=-${linearizable}:${liveness}:${combined}")
  foreach(part linearizable liveness combined)
    add_test(NAME sim_cluster_${part} COMMAND ${CONCLAVE_NICE} $<TARGET_FILE:sim_cluster_test> --gtest_filter=${${part}})
    set_tests_properties(sim_cluster_${part} PROPERTIES ${CONCLAVE_CPU_BOUND} TIMEOUT 600 LABELS "sim;slow"
      ENVIRONMENT CONCLAVE_SAMPLE_STRIDE=1 FAIL_REGULAR_EXPRESSION "Running 0 tests")
  endforeach()
  set(mutations ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/mutations.py)
  add_test(NAME mutations_apply COMMAND ${mutations} --check)
  set_tests_properties(mutations_apply PROPERTIES TIMEOUT 60 LABELS checks)

  conclave_long_test(long_simulation env CONCLAVE_SIM_SEEDS=3000 $<TARGET_FILE:sim_cluster_test>)
  conclave_long_test(long_bit_flips env CONCLAVE_SIM_FLIPS=1000 $<TARGET_FILE:sim_member_tests> --gtest_filter=Flips.*)
  conclave_long_test(long_mutations_baseline ${mutations} --baseline)
  conclave_long_test(long_mutations ${mutations} --again)
endif()
add_subdirectory(sdk)
