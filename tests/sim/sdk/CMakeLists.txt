# The server and the SDK have type names in common, so no target includes the headers of both.
file(GLOB member_sources CONFIGURE_DEPENDS members/*.cc)
conclave_library(sim_sdk_members SOURCES history.cc ${member_sources} DEPS sim_cluster rpc)

file(GLOB client_sources CONFIGURE_DEPENDS clients/*.cc)
add_library(conclave_sim_sdk_clients STATIC ${client_sources})
target_include_directories(conclave_sim_sdk_clients PUBLIC ${PROJECT_SOURCE_DIR}/tests ${PROJECT_SOURCE_DIR}/sdk/cpp/src)
target_link_libraries(conclave_sim_sdk_clients PUBLIC conclave_sdk PRIVATE conclave_options $<LINK_ONLY:conclave_sim_sdk_members>)

file(GLOB workloads CONFIGURE_DEPENDS workloads/*.cc)
conclave_test(sim_sdk_test PER_FILE sim_sdk_ DEPS sim_sdk_clients LABELS sim
  SOURCES app.cc call.cc faults.cc plan.cc run.cc scenarios_test.cc sdk_test.cc simulation.cc views_test.cc ${workloads}
          bursts_test.cc holds_test.cc idle_client_test.cc progress_test.cc rebuilt_range_test.cc restores_test.cc
          displacement_test.cc foreign_keys_test.cc new_watch_test.cc session_timing_test.cc wait_deadline_test.cc
          claims_test.cc pick_model.cc picks_test.cc)
if(CONCLAVE_TESTS)
  target_link_libraries(sim_sdk_test PRIVATE conclave_sdk_invariants)
  conclave_long_test(long_sdk_simulation env CONCLAVE_SIM_SEEDS=20000 $<TARGET_FILE:sim_sdk_test> --gtest_filter=-Picks.*)
  conclave_long_test(long_sdk_picks env CONCLAVE_SIM_SEEDS=2000 $<TARGET_FILE:sim_sdk_test> --gtest_filter=Picks.*)
endif()
