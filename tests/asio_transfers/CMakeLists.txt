# samples/asio_transfers under load, through a leader kill and a paused cluster.
if(NOT CONCLAVE_TESTS)
  return()
endif()
set(command ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/asio_transfers_test.py
            $<TARGET_FILE:conclave> $<TARGET_FILE:asio_transfers>)
add_test(NAME process_asio_transfers COMMAND ${command})
set_tests_properties(process_asio_transfers PROPERTIES LABELS "process;transport" TIMEOUT 300 ${CONCLAVE_EXCLUSIVE})
conclave_long_test(long_asio_transfers ${command} --pause=5 --stall-limit-ms=50)
