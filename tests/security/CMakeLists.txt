# Authentication, authorization and audit, on a real server. See README.md.
if(NOT TARGET conclave OR NOT CONCLAVE_TESTS)
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(tests ${PROJECT_SOURCE_DIR}/tests)
set(python_path ${tests}/cluster:${tests}/conformance:${CMAKE_BINARY_DIR}/tests/clients/python)

foreach(name advisories audit durability extremes matrix sessions warnings)
  add_test(NAME security_${name} COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(security_${name} PROPERTIES TIMEOUT 300 LABELS "process;memory_process" FIXTURES_REQUIRED client_python
    ENVIRONMENT "CONCLAVE_BIN=$<TARGET_FILE:conclave>;PYTHONPATH=${python_path}")
endforeach()
