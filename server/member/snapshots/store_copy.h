// Reads the state of one commit in short transactions, beside the writes
// (docs/internals/adr/0004-snapshots-as-rows.md). Rows never change, so only meta, the leases and the clients come from
// that commit. The caller suspends compaction from before begin() until is_copied().
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/world.h"
#include "member/runtime/stage.h"
#include "snapshot/writer.h"
#include "store/store.h"

namespace member {

class StoreCopy {
 public:
  // kUnavailable: the store has not applied `index_min`.
  static Result<std::unique_ptr<StoreCopy>> begin(Clock& clock, std::shared_ptr<store::Store> store,
                                                  uint64_t cluster_id, uint64_t index_min);

  const snapshot::Manifest& manifest() const { return manifest_; }
  const std::shared_ptr<store::Store>& store() const { return store_; }
  Time next_slice() const { return next_slice_; }  // the earliest time for another slice of either kind

  Status copy_leases(snapshot::Writer& writer);  // once, before the rows
  Status copy_slice(snapshot::Writer& writer);
  bool is_copied() const { return next_row_ == end_row_; }

  // An optional pass that finds how many bytes the rows will take in the snapshot.
  Status measure_slice();
  bool is_measured() const { return next_measured_ == end_row_; }
  uint64_t row_bytes() const { return sizes_.bytes(); }

 private:
  StoreCopy(Clock& clock, std::shared_ptr<store::Store> store) : clock_(clock), store_(std::move(store)) {}
  template <class Scan>
  Status slice(store::RowId& next, const Scan& scan);

  Clock& clock_;
  std::shared_ptr<store::Store> store_;  // all rows come from one generation, even if it is replaced meanwhile
  snapshot::Manifest manifest_;
  std::vector<store::LeaseRow> leases_;
  snapshot::RowSizes sizes_;
  store::RowId next_row_ = 0;
  store::RowId next_measured_ = 0;
  store::RowId end_row_ = 0;
  uint64_t applied_seen_ = 0;  // by the last slice
  Time next_slice_ = kNow;
};

}  // namespace member
