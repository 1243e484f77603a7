if(NOT TARGET conclave_sdk)
  return()
endif()
add_executable(adoption_worker worker.cc)
target_link_libraries(adoption_worker PRIVATE conclave_options conclave::sdk)
if(CONCLAVE_TESTS)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME process_rollout COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/rollout.py
           $<TARGET_FILE:conclave> $<TARGET_FILE:conclavectl> $<TARGET_FILE:adoption_worker> --instances 50 --rounds 1)
  set_tests_properties(process_rollout PROPERTIES LABELS process TIMEOUT 300 ${CONCLAVE_EXCLUSIVE}
    ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endif()
