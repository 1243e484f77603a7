# Compares merged documents with what Python's parsers read. The first test installs them into the build directory.
if(NOT CONCLAVE_TESTS)
  return()
endif()
set_property(DIRECTORY PROPERTY LABELS clients)
set(modules ${CMAKE_CURRENT_BINARY_DIR}/modules)
add_test(NAME merge_differential_install COMMAND sh ${PROJECT_SOURCE_DIR}/tests/etcd3gw/install.sh ${Python3_EXECUTABLE}
         ${modules} ${CMAKE_CURRENT_SOURCE_DIR}/requirements.txt)
set_tests_properties(merge_differential_install PROPERTIES TIMEOUT 600 FIXTURES_SETUP parsers LABELS "process;network")
set(environment PYTHONPATH=${modules}:${PROJECT_SOURCE_DIR}/tests/cluster:${PROJECT_SOURCE_DIR}/tests/ctl
  TEST_SERVER=$<TARGET_FILE:conclave> TEST_CTL=$<TARGET_FILE:conclavectl>)
add_test(NAME merge_differential COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/merge_differential_test.py -v)
set_tests_properties(merge_differential PROPERTIES TIMEOUT 600 FIXTURES_REQUIRED parsers LABELS "process;network"
  ENVIRONMENT "${environment}")
