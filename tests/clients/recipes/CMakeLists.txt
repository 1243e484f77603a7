# The SDK's recipes beside those of etcd's Go client. The Go program is built by the first of two tests (needs Go's modules,
# so the network once; label `network`).
if(NOT GO)
  conclave_skip_tests("Go is not installed" recipes_test)
  return()
endif()
set(program ${CMAKE_CURRENT_BINARY_DIR}/recipes)
add_test(NAME recipes_go_build COMMAND ${CONCLAVE_NICE} ${go_build} -o ${program} . WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/go)
# A test with its own working directory does not inherit the directory's label.
set_tests_properties(recipes_go_build PROPERTIES TIMEOUT 1500 FIXTURES_SETUP recipes_go LABELS "clients;network"
                     RESOURCE_LOCK go_build)
conclave_sdk_process_test(recipes_test SOURCES recipes_test.cc LABELS sdk_process network)
set_tests_properties(recipes_test PROPERTIES FIXTURES_REQUIRED recipes_go)
