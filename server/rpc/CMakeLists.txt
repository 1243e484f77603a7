file(GLOB sources CONFIGURE_DEPENDS */*.cc)
list(FILTER sources EXCLUDE REGEX "_(test|fuzz)\\.cc$")
conclave_library(rpc SOURCES ${sources} DEPS member http watch apply auth jwt config)
file(GLOB tests CONFIGURE_DEPENDS */*_test.cc)
conclave_test(rpc_test PER_FILE rpc_ SOURCES ${tests} DEPS rpc LABELS threads)
if(CONCLAVE_TESTS)
  set_tests_properties(rpc_range_read_test PROPERTIES LABELS unit)  # slow under TSan, and starts no thread
endif()
