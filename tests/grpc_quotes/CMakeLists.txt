# samples/grpc_quotes through drains, restarts and crashes.
if(NOT CONCLAVE_TESTS)
  return()
elseif(NOT TARGET quote_server)
  conclave_skip_tests("gRPC is not installed" process_grpc_quotes SCRIPTS grpc_quotes_test.py)
  return()
endif()
add_test(NAME process_grpc_quotes COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/grpc_quotes_test.py
  $<TARGET_FILE:conclave> $<TARGET_FILE:quote_server> $<TARGET_FILE:quote_client>)
set_tests_properties(process_grpc_quotes PROPERTIES LABELS process TIMEOUT 300)
