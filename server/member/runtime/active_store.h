// The store generation that the member serves from, with its key index. Installing a snapshot replaces it while clients
// keep reading: a reader, a checkpoint or a snapshot in progress keeps its own generation open until it finishes.
#pragma once

#include <memory>

#include "base/thread.h"
#include "lease/table.h"
#include "member/runtime/options.h"
#include "mvcc/mvcc.h"
#include "store/store.h"

namespace member {

struct IndexedStore {
  // Builds the key index and fills `leases`. Reads the key of every row, so it is slow for a large store.
  static Result<std::shared_ptr<IndexedStore>> load(std::shared_ptr<store::Store> store, const Options& options,
                                                    lease::Table& leases);
  std::shared_ptr<store::Store> store;
  std::unique_ptr<mvcc::Mvcc> mvcc;
};

class ActiveStore final : public mvcc::Mvcc {
 public:
  // Apply thread, between batches. Returns the previous generation.
  std::shared_ptr<IndexedStore> replace(std::shared_ptr<IndexedStore> next);
  std::shared_ptr<store::Store> store() const;  // any thread

  mvcc::Published published() const override;
  std::unique_ptr<mvcc::Reader> reader() override;
  int64_t key_count() const override { return current()->mvcc->key_count(); }
  mvcc::Writer& begin(store::WriteTxn& txn) override { return current()->mvcc->begin(txn); }
  void publish(const mvcc::Published& step) override { current()->mvcc->publish(step); }
  void rollback() override { current()->mvcc->rollback(); }
  Result<bool> compact_step(store::WriteTxn& txn, int rows_max, const mvcc::TimeIsUp& time_is_up) override {
    return current()->mvcc->compact_step(txn, rows_max, time_is_up);
  }
  Result<bool> repair_hashes(const mvcc::TimeIsUp& time_is_up) override {
    return current()->mvcc->repair_hashes(time_is_up);
  }
  uint64_t content_hash() const override { return current()->mvcc->content_hash(); }

 private:
  std::shared_ptr<IndexedStore> current() const;

  mutable Mutex mutex_;
  std::shared_ptr<IndexedStore> current_ GUARDED_BY(mutex_);
};

}  // namespace member
