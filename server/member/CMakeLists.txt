find_package(OpenSSL REQUIRED)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "_(test|fuzz)\\.cc$")
conclave_library(member SOURCES ${sources}
  DEPS base api raft wal snapshot store mvcc lease watch apply metrics
  LIBS OpenSSL::Crypto absl::flat_hash_map)
file(GLOB tests CONFIGURE_DEPENDS */*_test.cc)
conclave_test(member_test PER_FILE member_ SOURCES ${tests} DEPS member LABELS cpu)
if(CONCLAVE_TESTS)
  set_tests_properties(member_snapshot_crash_test PROPERTIES COST 900 LABELS "cpu;slow")
endif()
