# Exactly-once writes on real members. Each NAME_test.py runs as the test once_NAME.
if(NOT TARGET conclave OR NOT CONCLAVE_TESTS)
  return()
endif()
set(tests ${PROJECT_SOURCE_DIR}/tests)
set(python_path ${tests}/cluster:${tests}/conformance:${tests}/security:${CMAKE_BINARY_DIR}/tests/clients/python)

foreach(name access protocol recovery)
  add_test(NAME once_${name} COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(once_${name} PROPERTIES TIMEOUT 300 LABELS "process;memory_process" FIXTURES_REQUIRED client_python
    ENVIRONMENT "CONCLAVE_BIN=$<TARGET_FILE:conclave>;PYTHONPATH=${python_path}")
endforeach()
