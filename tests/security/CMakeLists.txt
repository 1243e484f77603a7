# Authentication, authorization and audit, on a real server. See README.md.
if(NOT TARGET conclave OR NOT CONCLAVE_TESTS)
  return()
endif()
set(tests ${PROJECT_SOURCE_DIR}/tests)
set(python_path ${tests}/cluster:${tests}/conformance:${CMAKE_BINARY_DIR}/tests/clients/python)

foreach(name advisories audit audit_stream durability extremes logins matrix sessions warnings)
  add_test(NAME security_${name} COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(security_${name} PROPERTIES TIMEOUT 300 LABELS "process;memory_process" FIXTURES_REQUIRED client_python
    ENVIRONMENT "CONCLAVE_BIN=$<TARGET_FILE:conclave>;PYTHONPATH=${python_path}")
endforeach()
set_property(TEST security_extremes APPEND PROPERTY LABELS stress)

conclave_program(login_crowd SOURCES login_crowd.cc DEPS sdk)
set_target_properties(login_crowd PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
foreach(users 1 1000)
  conclave_long_test(long_login_storm_${users} env PYTHONPATH=${tests}/cluster ${Python3_EXECUTABLE}
    ${CMAKE_CURRENT_SOURCE_DIR}/login_storm_test.py $<TARGET_FILE:conclave> $<TARGET_FILE:login_crowd> 1000 ${users})
endforeach()
