#include "mvcc/row_hashes.h"

#include "base/log.h"
#include "mvcc/content_hash.h"
#include "mvcc/key_index.h"
#include "mvcc/revision.h"

namespace mvcc {
namespace {

// One step takes about as long as a slice of compaction.
constexpr size_t kRepairRowsPerStep = 250;
constexpr size_t kRepairBytesPerStep = size_t{512} << 10;

// Returns the number of bytes read.
Result<size_t> add_missing_hash(store::WriteTxn& txn, KeyIndex& index, store::RowId id) {
  TRY_ASSIGN(const auto row, txn.row(id));
  if (!row) return size_t{0};  // compacted since the start
  KeyIndex::Entry* entry = index.find(row->key);
  if (entry != nullptr && entry->head().id() == id) {
    entry->set_hash(row_hash_of({id, row->key, row->create_revision, row->version, row->lease, row->value}));
    TRY(txn.put_row_hash({id, entry->hash()}));
  }
  return row->key.size() + row->value.size();
}

}  // namespace

uint64_t row_hash_of(const store::RowView& row) {
  return content_hash_of(row.key, row.value, row.create_revision, revision_of(row.id).main, row.version, row.lease);
}

Status put_row_and_hash(store::WriteTxn& txn, const store::RowView& row, uint64_t hash) {
  TRY(txn.put_row(row));
  if (row.value.size() < kHashedValueBytes) return {};
  return txn.put_row_hash({row.id, hash != 0 ? hash : row_hash_of(row)});
}

Result<bool> HashRepairs::step(store::Store& store, KeyIndex& index, const TimeIsUp& time_is_up) {
  const size_t total = orphans.size() + missing.size();
  if (total == 0) return false;
  TRY_ASSIGN(const auto txn, store.begin());
  size_t next = done_;
  for (size_t bytes = 0; next < std::min(total, done_ + kRepairRowsPerStep) && bytes < kRepairBytesPerStep; ++next) {
    if (next > done_ && time_is_up && time_is_up()) break;
    if (next < orphans.size()) {
      TRY(txn->delete_row(orphans[next]));
    } else {
      TRY_ASSIGN(const size_t read, add_missing_hash(*txn, index, missing[next - orphans.size()]));
      bytes += read;
    }
  }
  TRY(txn->commit());
  done_ = next;
  if (done_ < total) return true;
  log_info("updated the stored hashes of large values", {{"missing", missing.size()}, {"orphaned", orphans.size()}});
  *this = {};
  return false;
}

}  // namespace mvcc
