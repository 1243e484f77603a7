# The real server as a process: killed, stopped, contended for.
if(NOT CONCLAVE_TESTS)
  return()
endif()

foreach(name lock_worker put_worker reload_worker)
  add_executable(${name} workers/${name}.cc)
  target_link_libraries(${name} PRIVATE conclave_options conclave::sdk)
  conclave_compile_quickly(${name})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
endforeach()

add_library(stuck_disk MODULE stuck_disk.cc)
target_link_libraries(stuck_disk PRIVATE conclave_options ${CMAKE_DL_LIBS})
set_target_properties(stuck_disk PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

add_library(denied_write_out MODULE operations/denied_write_out.cc)
target_link_libraries(denied_write_out PRIVATE conclave_options)
set_target_properties(denied_write_out PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

set(python ${Python3_EXECUTABLE} -B)
set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(server $<TARGET_FILE:conclave>)

# process_test(NAME SCRIPT [EXCLUSIVE] ARGUMENTS...) runs SCRIPT_test.py as the test process_NAME.
function(process_test name script)
  cmake_parse_arguments(ARG EXCLUSIVE "" "" ${ARGN})
  add_test(NAME process_${name} COMMAND ${python} ${here}/${script}_test.py ${ARG_UNPARSED_ARGUMENTS})
  set_tests_properties(process_${name} PROPERTIES LABELS process TIMEOUT 300 ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_prepend:${here})
  if(ARG_EXCLUSIVE)
    set_tests_properties(process_${name} PROPERTIES ${CONCLAVE_EXCLUSIVE})
  endif()
endfunction()

foreach(script descriptors disk leaderless services stop tls availability/failover availability/stale_address operations/flags
        protocols/goaway protocols/http_versions protocols/listen storage/check storage/directories storage/restore)
  cmake_path(GET script FILENAME name)
  process_test(${name} ${script} ${server})
endforeach()
foreach(script front_end availability/quorum availability/snapshot_clients encryption/peer_tls protocols/unread)
  cmake_path(GET script FILENAME name)
  process_test(${name} ${script} EXCLUSIVE ${server})
endforeach()
process_test(ports ports)
process_test(backup_history storage/backup_history ${server} $<TARGET_FILE:conclavectl>)
process_test(require_auth safeguards/require_auth ${server} $<TARGET_FILE:conclavectl>)
process_test(copied_volume safeguards/copied_volume ${server} $<TARGET_FILE:conclavectl>)
process_test(repeated_lock safeguards/repeated_lock ${server})
process_test(abandoned_call safeguards/abandoned_call ${server})
process_test(leaking_neighbor safeguards/leaking_neighbor ${server})
process_test(leaking_neighbor_load safeguards/leaking_neighbor EXCLUSIVE ${server} $<TARGET_FILE:conclavectl>)
process_test(amplification amplification/requests EXCLUSIVE ${server} $<TARGET_FILE:conclavectl>)
process_test(unread_responses amplification/unread_responses ${server})
process_test(amplification_property amplification/property EXCLUSIVE ${server} 1 1)
conclave_long_test(long_amplification env PYTHONPATH=${here} ${python} ${here}/amplification/property_test.py ${server} 2 10)
find_program(ETCD etcd)
process_test(certificate_rules encryption/certificate_rules ${server} $<TARGET_FILE:conclavectl> ${ETCD})
process_test(migration storage/migration ${server} ${ETCD})
process_test(unattended storage/unattended ${server} $<TARGET_FILE:stuck_disk>)
process_test(metrics operations/metrics ${server} $<TARGET_FILE:stuck_disk>)
process_test(monitoring operations/monitoring ${server})
set_property(TEST process_monitoring APPEND PROPERTY LABELS clients)  # it runs Prometheus
process_test(operations operations/operations ${server} $<TARGET_FILE:denied_write_out>)

set(CONCLAVE_TEST_KILLS 30 CACHE STRING "SIGKILLs in process_kill")
process_test(kill kill EXCLUSIVE ${server} ${CONCLAVE_TEST_KILLS})
conclave_long_test(long_kill ${python} ${here}/kill_test.py ${server})

set(CONCLAVE_TEST_HOLDS 200 CACHE STRING "Lock acquisitions per process in process_lock_contend")
set(worker $<TARGET_FILE:lock_worker>)
process_test(lock_contend lock EXCLUSIVE contend ${server} ${worker} ${CONCLAVE_TEST_HOLDS})
process_test(lock_killed lock killed ${server} ${worker} 3)
process_test(lock_quota storage/lock_quota ${server})
conclave_long_test(long_lock_contend ${python} ${here}/lock_test.py contend ${server} ${worker} 1000)

process_test(graceful_stop availability/graceful_stop ${server} $<TARGET_FILE:put_worker> $<TARGET_FILE:stuck_disk> 4)
# Its TLS handshakes use every core, and no call may miss a default timeout.
set_tests_properties(process_graceful_stop PROPERTIES RUN_SERIAL ON COST 2000 LABELS "process;transport")
conclave_long_test(long_graceful_stop env PYTHONPATH=${here} ${python} ${here}/availability/graceful_stop_test.py ${server}
                   $<TARGET_FILE:put_worker> $<TARGET_FILE:stuck_disk> 30)

# Cluster faults, as NAME:ROUNDS. The long form uses the script's default number of rounds.
foreach(case stop:5 kill:5 pause:9 partition:7 lease:4 members:1 disk:1 stuck:1)
  string(REPLACE ":" ";" case ${case})
  list(POP_FRONT case name rounds)
  process_test(cluster_${name} cluster_${name} EXCLUSIVE ${server} ${rounds})
  conclave_long_test(long_cluster_${name} ${python} ${here}/cluster_${name}_test.py ${server})
endforeach()

set(stall_programs ${server} $<TARGET_FILE:conclavectl> $<TARGET_FILE:stuck_disk> $<TARGET_FILE:reload_worker>)
foreach(case store_writes store_syncs slow_everywhere)
  process_test(stall_${case} safeguards/stall EXCLUSIVE ${case} ${stall_programs})
endforeach()
foreach(case follower reads)
  process_test(stall_${case} safeguards/stall ${case} ${stall_programs})
endforeach()
foreach(case election transfer steady health)
  process_test(slow_quorum_${case} safeguards/slow_quorum ${case} ${server} $<TARGET_FILE:conclavectl> $<TARGET_FILE:stuck_disk>)
endforeach()
conclave_long_test(long_stall_huge_delete env PYTHONPATH=${here} ${python} ${here}/safeguards/stall_test.py huge_delete ${stall_programs})

# Three real members under TSan: failover, leadership transfer and snapshot installation.
set_property(TEST process_cluster_kill process_cluster_stop process_snapshot_clients APPEND PROPERTY LABELS threads_cluster)
add_dependencies(threads_tests conclave history_check)

process_test(rolling_restart upgrade EXCLUSIVE --restart ${server} 1)
set_property(TEST process_amplification process_amplification_property process_front_end process_graceful_stop
             process_leaking_neighbor_load process_rolling_restart process_unread_responses APPEND PROPERTY LABELS stress)
conclave_previous_release(version)
conclave_long_test(long_upgrade env HISTORY_CHECK=$<TARGET_FILE:history_check>
  sh -ec [[old=$("$0/scripts/build-release" "$1" conclave) && python3 "$0/tests/cluster/upgrade_test.py" "$old/bin/conclave" "$2"]]
  ${PROJECT_SOURCE_DIR} ${version} ${server})
conclave_long_test(long_compose ${python} ${here}/compose_test.py)
set_tests_properties(long_compose PROPERTIES SKIP_RETURN_CODE 77)
