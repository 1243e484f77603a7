# Services on the SDK against three members, in network namespaces.
if(NOT CONCLAVE_TESTS)
  return()
endif()

add_executable(network_service network_service.cc)
target_link_libraries(network_service PRIVATE conclave_options conclave::sdk)
conclave_compile_quickly(network_service)
set_target_properties(network_service PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

set(run env PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster ${Python3_EXECUTABLE} -B
  ${CMAKE_CURRENT_SOURCE_DIR}/network_test.py $<TARGET_FILE:conclave> $<TARGET_FILE:network_service>)

# network_test(SCENARIO [SHORT size] [LONG size]). The scenario's docstring explains the size.
function(network_test name)
  cmake_parse_arguments(ARG "" "SHORT;LONG" "" ${ARGN})
  if(ARG_SHORT)
    add_test(NAME network_${name} COMMAND ${run} ${name} ${ARG_SHORT})
    set_tests_properties(network_${name} PROPERTIES LABELS process TIMEOUT 300 SKIP_RETURN_CODE 77
      RESOURCE_LOCK namespaces COST 900)
  endif()
  if(ARG_LONG)
    conclave_long_test(long_network_${name} ${run} ${name} ${ARG_LONG})
    set_tests_properties(long_network_${name} PROPERTIES SKIP_RETURN_CODE 77)
  endif()
endfunction()

network_test(rolling_restart SHORT 20 LONG 1000)
network_test(password_change SHORT 1 LONG 100)
network_test(graceful_stop SHORT 3 LONG 27)
network_test(leader_kill SHORT 3 LONG 50)
network_test(hanging_dns SHORT 8 LONG 40)
network_test(idle_client SHORT 1 LONG 5)
network_test(cut_off SHORT 12 LONG 30)
network_test(packet_loss SHORT 3 LONG 60)
network_test(busy_restart LONG 300)
network_test(cluster_outage LONG 3)
network_test(quorum_loss LONG 1)
network_test(instance_crash LONG 2)
network_test(one_way LONG 12)
network_test(write_stall LONG 4)
network_test(slow_link LONG 5)
set_property(TEST network_rolling_restart APPEND PROPERTY LABELS stress)
