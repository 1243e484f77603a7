# Compares the server's responses with those recorded from etcd. The topics are listed so that a missing file fails.
set(run ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/run.py --server $<TARGET_FILE:conclave>)
set(topics auth cluster compaction election kv-delete kv-put kv-range lease lock maintenance txn txn-nested watch)

add_test(NAME conformance COMMAND ${run} ${topics} health-version-metrics http-errors)
add_test(NAME conformance_grpc COMMAND ${run} --grpc ${topics})
set_tests_properties(conformance conformance_grpc PROPERTIES TIMEOUT 600 LABELS process)
set_tests_properties(conformance_grpc PROPERTIES FIXTURES_REQUIRED client_python
  ENVIRONMENT PYTHONPATH=${CMAKE_BINARY_DIR}/tests/clients/python)
