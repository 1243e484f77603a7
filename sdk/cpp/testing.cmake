# conclave::testing: real clusters for the tests of programs that use the SDK. Starts the server program, links nothing of
# it. It may see the SDK's internal headers.
add_library(conclave_testing STATIC
  testing/cluster.cc
  testing/member.cc
  testing/wires.cc
)
add_library(conclave::testing ALIAS conclave_testing)
target_compile_options(conclave_testing PRIVATE -Wall -Wextra -Wpedantic -Werror
  $<$<CXX_COMPILER_ID:GNU>:-Wno-restrict>)
target_include_directories(conclave_testing PRIVATE src)
target_link_libraries(conclave_testing PUBLIC conclave_sdk)
conclave_precompile(conclave_testing lib)
set_target_properties(conclave_testing PROPERTIES EXPORT_NAME testing)
install(TARGETS conclave_testing EXPORT conclave-targets ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT sdk)

# conclave_cluster_test(NAME SOURCES... [TIMEOUT n] [ARGS ...]): a test with a testing::Cluster (test_cluster.h).
function(conclave_cluster_test name)
  if(NOT CONCLAVE_TESTS)
    return()
  endif()
  cmake_parse_arguments(ARG "" "TIMEOUT" "SOURCES;DEPS;LABELS;ARGS" ${ARGN})
  conclave_test(${name} SOURCES ${ARG_SOURCES} DEPS testing ${ARG_DEPS} LABELS process ${ARG_LABELS}
                TIMEOUT ${ARG_TIMEOUT} ARGS ${ARG_ARGS})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR}/sdk/cpp/src ${PROJECT_SOURCE_DIR}/sdk/cpp/tests)
  target_compile_definitions(${name} PRIVATE CONCLAVE_BUILT_SERVER="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/conclave")
  add_dependencies(${name} conclave)
endfunction()

conclave_cluster_test(sdk_testing_process_test SOURCES testing/cluster_test.cc)
conclave_cluster_test(sdk_black_hole_process_test SOURCES tests/faults/black_hole_test.cc)
conclave_cluster_test(sdk_follower_fault_process_test SOURCES tests/faults/follower_fault_test.cc)
conclave_cluster_test(sdk_soak_process_test SOURCES tests/faults/soak_test.cc)
