if(NOT TARGET conclave_sdk)
  return()
endif()
add_executable(crowd_worker worker.cc)
target_link_libraries(crowd_worker PRIVATE conclave_options conclave::sdk)
if(CONCLAVE_TESTS)
  add_test(NAME process_crowd COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/crowd.py
           $<TARGET_FILE:conclave> $<TARGET_FILE:crowd_worker> --instances 50 --views 50 --rest 0)
  set_tests_properties(process_crowd PROPERTIES LABELS "process;stress" TIMEOUT 120 ${CONCLAVE_EXCLUSIVE}
    ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endif()
