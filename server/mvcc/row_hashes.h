// Replacing or deleting a key subtracts its row's share from the content hash. For a large value the share is stored
// next to the row, so that the value need not be read again after a restart.
//
// The stored hashes are derived data. An older release adds and deletes rows without maintaining them, which is safe
// because a row never changes and its ID is never used again: a hash can be missing or orphaned, but not wrong.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/result.h"
#include "mvcc/mvcc.h"
#include "store/store.h"

namespace mvcc {

class KeyIndex;

// From this size on a row fills most of a page, so its hash adds less than 1% to the store.
inline constexpr size_t kHashedValueBytes = 2048;

uint64_t row_hash_of(const store::RowView& row);  // content_hash_of() the row

// Writes a row, and its hash if the value is large. `hash`: row_hash_of(row), or 0 to have it computed.
Status put_row_and_hash(store::WriteTxn& txn, const store::RowView& row, uint64_t hash = 0);

// The differences between rows and hashes that loading the index found. Every start finds them again, so an interrupted
// repair needs no record of its progress.
struct HashRepairs {
  std::vector<store::RowId> missing;  // large rows that were the newest of their keys
  std::vector<store::RowId> orphans;  // hashes without a row

  // Repairs some of them in one short transaction. True: more remain. Apply thread, between batches.
  Result<bool> step(store::Store& store, KeyIndex& index, const TimeIsUp& time_is_up);

 private:
  size_t done_ = 0;  // of the orphans, then of the missing ones
};

}  // namespace mvcc
