if(NOT CONCLAVE_TESTS)
  return()
endif()
add_test(NAME golden COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/golden_test.py $<TARGET_FILE:conclave>)
set_tests_properties(golden PROPERTIES LABELS process TIMEOUT 300
  ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster")
