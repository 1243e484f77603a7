conclave_library(wal SOURCES checksum.cc record.cc replay.cc segment.cc spare.cc wal.cc DEPS base)
conclave_test(wal_test SOURCES wal_test.cc wal_damage_test.cc wal_crash_test.cc DEPS wal LABELS cpu)
conclave_fuzzer(wal_record_fuzz SOURCES record_fuzz.cc DEPS wal)
