# Every program of samples/ does what it says, against a server.
if(CONCLAVE_TESTS)
  add_test(NAME samples COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/samples_test.py
                                $<TARGET_FILE:conclave> ${PROJECT_SOURCE_DIR}/samples)
  set_tests_properties(samples PROPERTIES LABELS process TIMEOUT 180 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endif()
