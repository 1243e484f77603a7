conclave_library(etcd_snapshot SOURCES bolt.cc converter.cc records.cc DEPS base api snapshot mvcc lease auth)
conclave_test(etcd_snapshot_test SOURCES converter_test.cc DEPS etcd_snapshot)
conclave_fuzzer(etcd_snapshot_fuzz SOURCES converter_fuzz.cc DEPS etcd_snapshot)
