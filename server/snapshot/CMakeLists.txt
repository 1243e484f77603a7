conclave_library(snapshot SOURCES bulk_file.cc format.cc reader.cc writer.cc DEPS base)
conclave_test(snapshot_test SOURCES bulk_file_test.cc format_test.cc damage_test.cc DEPS snapshot)
conclave_fuzzer(snapshot_reader_fuzz SOURCES reader_fuzz.cc DEPS snapshot)
