// The reader's side of a SqliteStore: a pool of connections, and the views that they give.
#include "base/check.h"
#include "store/sqlite_store.h"

namespace store {

class SqliteStore::SqliteReadTxn final : public ReadTxn {
 public:
  SqliteReadTxn(SqliteStore& store, std::unique_ptr<Connection> connection, bool exhausted_pool)
      : store_(store), connection_(std::move(connection)), exhausted_pool_(exhausted_pool) {}
  ~SqliteReadTxn() override { store_.give_back(std::move(connection_)); }

  Status begin() {
    TRY_ASSIGN(meta_, connection_->begin_view());
    return {};
  }
  const Meta& meta() const override { return meta_; }
  bool exhausted_pool() const override { return exhausted_pool_; }
  Result<std::optional<Row>> row(RowId id) override { return connection_->row(id); }
  Status scan(RowId from, RowId to, bool heads_only, const std::function<bool(const RowView&)>& visit) override {
    return connection_->scan(from, to, heads_only, visit);
  }
  Status scan_sizes(RowId from, RowId to, const std::function<bool(RowId, uint64_t)>& visit) override {
    return connection_->scan_sizes(from, to, visit);
  }
  Result<std::vector<RowHash>> row_hashes(RowId from, RowId to) override { return connection_->row_hashes(from, to); }
  Result<Meta> whole_meta() override {
    Meta meta = meta_;
    TRY(connection_->load_blobs(&meta));
    return meta;
  }
  Result<std::vector<LeaseRow>> leases() override { return connection_->leases(); }
  Result<std::vector<ClientRow>> clients() override { return connection_->clients(); }

 private:
  SqliteStore& store_;
  std::unique_ptr<Connection> connection_;
  const bool exhausted_pool_;
  Meta meta_;
};

Result<std::unique_ptr<ReadTxn>> SqliteStore::read() {
  TRY(vfs_->failure().check());
  std::unique_ptr<Connection> connection;
  bool exhausted = false;
  {
    MutexLock lock(pool_mutex_);
    while (readers_.empty()) reader_back_.wait(pool_mutex_);
    connection = std::move(readers_.back());
    readers_.pop_back();
    exhausted = readers_.empty();
  }
  auto txn = std::make_unique<SqliteReadTxn>(*this, std::move(connection), exhausted);
  TRY(txn->begin());
  return txn;
}

void SqliteStore::give_back(std::unique_ptr<Connection> connection) {
  connection->end_view();
  MutexLock lock(pool_mutex_);
  readers_.push_back(std::move(connection));
  reader_back_.notify_one();
}

}  // namespace store
