conclave_library(mvcc
  SOURCES compaction.cc content_hash.cc index_loader.cc key_index.cc kv_hash.cc mvcc.cc range.cc range_read.cc reader.cc
          row_hashes.cc value_cache.cc writer.cc
  DEPS base api store)
conclave_test(mvcc_test
  SOURCES compaction_test.cc index_loader_test.cc key_index_test.cc key_tree_test.cc model_test.cc mvcc_test.cc range_test.cc
          row_hashes_test.cc value_cache_test.cc
  DEPS mvcc LABELS cpu)
conclave_test(mvcc_stress_test SOURCES stress_test.cc DEPS mvcc LABELS threads)
