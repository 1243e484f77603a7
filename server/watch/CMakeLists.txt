conclave_library(watch
  SOURCES catch_up.cc delivery.cc hand_out.cc hub.cc progress.cc range_index.cc response_builder.cc stream.cc
  DEPS mvcc)
conclave_test(watch_test
  SOURCES catch_up_test.cc events_test.cc large_test.cc progress_test.cc random_test.cc range_index_test.cc requests_test.cc
  DEPS watch LABELS cpu)
conclave_test(watch_threads_test SOURCES threads_test.cc real_mvcc_test.cc DEPS watch LABELS threads)
