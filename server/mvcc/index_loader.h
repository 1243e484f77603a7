// Builds the key index from the rows of a store, and compares the stored row hashes with those rows.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "mvcc/key_index.h"
#include "mvcc/mvcc.h"
#include "mvcc/row_hashes.h"
#include "store/store.h"

namespace mvcc {

// The row IDs are divided into parts. Other threads may read the next parts while the calling thread indexes one.
class IndexLoader {
 public:
  // `index` is empty and not shared yet. The store is not written to until load() returns.
  IndexLoader(store::Store& store, const Options& options, KeyIndex& index)
      : store_(store), options_(options), index_(index) {}

  Result<HashRepairs> load();
  bool saw_leases() const { return saw_leases_; }
  const std::vector<Skipped>& skipped() const { return skipped_; }

 private:
  struct Head {
    Stamp stamp;
    KeyIndex::Newest newest;
    uint64_t key_hash;
    uint32_t key_size;
    bool lacks_hash;
  };
  struct Part {
    store::RowId from = 0;  // advances as rows are read
    store::RowId to = 0;
    std::vector<Head> heads;
    std::string keys;  // of the heads, concatenated
    std::vector<store::RowId> orphans;
  };

  Status load_range(store::RowId from, store::RowId to, int64_t parts);
  Result<Part> read(Part part) const;  // any thread
  void add(const Part& part);
  void note_revision(int64_t revision);

  store::Store& store_;
  const Options& options_;
  KeyIndex& index_;
  std::vector<KeyIndex::Entry*> entries_;
  std::vector<std::pair<store::RowId, const KeyIndex::Entry*>> unhashed_;
  HashRepairs repairs_;
  bool saw_leases_ = false;
  std::vector<Skipped> skipped_;
  int64_t last_revision_ = 1;
};

}  // namespace mvcc
