# Compares conclave::schema with python-jsonschema, which the first test installs into the build directory.
if(NOT TARGET conclave_schema)
  return()
endif()
set_property(DIRECTORY PROPERTY LABELS clients)
conclave_program(schema_driver SOURCES driver.cc DEPS schema)
target_include_directories(schema_driver PRIVATE ${PROJECT_SOURCE_DIR}/sdk/cpp/src)
set_target_properties(schema_driver PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

set(modules ${CMAKE_CURRENT_BINARY_DIR}/modules)
add_test(NAME schema_differential_install COMMAND sh ${PROJECT_SOURCE_DIR}/tests/etcd3gw/install.sh ${Python3_EXECUTABLE}
         ${modules} ${CMAKE_CURRENT_SOURCE_DIR}/requirements.txt)
set_tests_properties(schema_differential_install PROPERTIES TIMEOUT 600 FIXTURES_SETUP jsonschema LABELS "process;network")
add_test(NAME schema_differential COMMAND ${CONCLAVE_NICE} ${Python3_EXECUTABLE} -B
         ${CMAKE_CURRENT_SOURCE_DIR}/differential_test.py -v)
set_tests_properties(schema_differential PROPERTIES TIMEOUT 600 FIXTURES_REQUIRED jsonschema LABELS "process;network"
  ${CONCLAVE_CPU_BOUND} ENVIRONMENT "PYTHONPATH=${modules};SCHEMA_DRIVER=$<TARGET_FILE:schema_driver>")
