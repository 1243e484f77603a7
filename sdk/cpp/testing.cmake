# conclave::testing: real clusters for the tests of programs that use the SDK. Starts the server program, links nothing of
# it. It may see the SDK's internal headers.
add_library(conclave_testing STATIC
  testing/cluster.cc
  testing/member.cc
  testing/server_process.cc
  testing/wires.cc
)
add_library(conclave::testing ALIAS conclave_testing)
target_link_libraries(conclave_testing PUBLIC conclave_sdk)
set_target_properties(conclave_testing PROPERTIES EXPORT_NAME testing)
conclave_install(TARGETS conclave_testing EXPORT conclave-targets)
