# The real server as a process: killed, stopped, contended for.
if(NOT CONCLAVE_TESTS)
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)

add_executable(lock_worker lock_worker.cc)
target_link_libraries(lock_worker PRIVATE conclave_options conclave::sdk)
conclave_compile_quickly(lock_worker)
set_target_properties(lock_worker PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

add_library(stuck_disk MODULE stuck_disk.cc)
target_link_libraries(stuck_disk PRIVATE conclave_options ${CMAKE_DL_LIBS})
set_target_properties(stuck_disk PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

add_library(denied_write_out MODULE denied_write_out.cc)
target_link_libraries(denied_write_out PRIVATE conclave_options)
set_target_properties(denied_write_out PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_test(NAME process_operations COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/operations_test.py
                                         $<TARGET_FILE:conclave> $<TARGET_FILE:denied_write_out>)
set_tests_properties(process_operations PROPERTIES LABELS process TIMEOUT 300 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

# Kills and holds of a run of ctest; the full counts of the release checklist are the scripts' defaults.
set(CONCLAVE_TEST_KILLS 100 CACHE STRING "SIGKILLs of the kill test")
set(CONCLAVE_TEST_HOLDS 1000 CACHE STRING "Holds of each process in the lock test")

add_test(NAME process_kill COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/kill_test.py $<TARGET_FILE:conclave>
                                   ${CONCLAVE_TEST_KILLS})
add_test(NAME process_disk COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/disk_test.py $<TARGET_FILE:conclave>)
add_test(NAME process_front_end COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/front_end_test.py
                                        $<TARGET_FILE:conclave>)
add_test(NAME process_descriptors COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/descriptors_test.py
                                          $<TARGET_FILE:conclave>)
add_test(NAME process_leaderless COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/leaderless_test.py
                                         $<TARGET_FILE:conclave>)
add_test(NAME process_services COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/services_test.py
                                       $<TARGET_FILE:conclave>)
add_test(NAME process_stop COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/stop_test.py $<TARGET_FILE:conclave>)
add_test(NAME process_tls COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tls_test.py $<TARGET_FILE:conclave>)
add_test(NAME process_lock_contend COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/lock_test.py contend
                                           $<TARGET_FILE:conclave> $<TARGET_FILE:lock_worker> ${CONCLAVE_TEST_HOLDS})
add_test(NAME process_lock_killed COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/lock_test.py killed
                                          $<TARGET_FILE:conclave> $<TARGET_FILE:lock_worker> 3)
set_tests_properties(process_kill process_disk process_descriptors process_front_end process_leaderless process_services process_stop process_tls process_lock_contend process_lock_killed PROPERTIES
  LABELS process TIMEOUT 600 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

foreach(name goaway listen restore unread)
  add_test(NAME process_${name} COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py
                                        $<TARGET_FILE:conclave>)
  set_tests_properties(process_${name} PROPERTIES LABELS process TIMEOUT 300 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endforeach()

# Several members. Each with a number of rounds that takes ctest less than a minute; the scripts' defaults are the
# release checklist's. One at a time: they measure how long elections take.
foreach(case stop:5 kill:5 pause:9 partition:7 lease:4 members:1 disk:1 stuck:1)
  string(REPLACE ":" ";" case ${case})
  list(GET case 0 name)
  list(GET case 1 rounds)
  add_test(NAME process_cluster_${name} COMMAND ${Python3_EXECUTABLE}
           ${CMAKE_CURRENT_SOURCE_DIR}/cluster_${name}_test.py $<TARGET_FILE:conclave> ${rounds})
  set_tests_properties(process_cluster_${name} PROPERTIES
    LABELS process TIMEOUT 300 RESOURCE_LOCK cluster ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endforeach()

add_test(NAME process_snapshot_clients COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/snapshot_clients_test.py
                                               $<TARGET_FILE:conclave>)
add_test(NAME process_quorum COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/quorum_test.py $<TARGET_FILE:conclave>)
set_tests_properties(process_quorum process_snapshot_clients PROPERTIES
  LABELS process TIMEOUT 300 RESOURCE_LOCK cluster ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

# A rolling restart under load, of one member and of three: the build against itself. Two builds: by hand (docs/cluster.md).
add_test(NAME process_upgrade COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/upgrade_test.py
                                      $<TARGET_FILE:conclave> $<TARGET_FILE:conclave> 1)
set_tests_properties(process_upgrade PROPERTIES LABELS process TIMEOUT 300 RESOURCE_LOCK cluster
  ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1;HISTORY_CHECK=$<TARGET_FILE:history_check>")
