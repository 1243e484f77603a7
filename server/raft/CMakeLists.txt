conclave_library(raft SOURCES backlog.cc early_election.cc election.cc heartbeat.cc log.cc message.cc node.cc propose.cc
                              read_index.cc reads.cc ready.cc replication.cc snapshot.cc transfer.cc wire.cc DEPS base)
conclave_test(raft_test SOURCES early_election_test.cc faults_test.cc flow_test.cc node_test.cc raft_test.cc raft_test_cluster.cc
                                backlog_test.cc snapshot_test.cc transcript_cluster.cc transcript_test.cc wire_test.cc DEPS raft LABELS cpu)
if(TARGET raft_test)
  set_property(SOURCE transcript_test.cc PROPERTY COMPILE_DEFINITIONS CONCLAVE_RAFT_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")
endif()
conclave_fuzzer(raft_wire_fuzz SOURCES wire_fuzz.cc DEPS raft)
