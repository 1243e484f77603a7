#pragma once

#include "store/sqlite_store.h"

namespace store {

class SqliteStore::SqliteWriteTxn final : public WriteTxn {
 public:
  explicit SqliteWriteTxn(SqliteStore& store);
  ~SqliteWriteTxn() override;
  Status put_row(const RowView& row) override;
  Status put_row_hash(const RowHash& hash) override;
  Status delete_row(RowId id) override;
  Result<std::optional<Row>> row(RowId id) override;
  Status put_lease(const LeaseRow& lease) override;
  Status delete_lease(int64_t id) override;
  Status put_client(int64_t id, std::string_view state) override;
  Status delete_client(int64_t id) override;
  Status append_tokens(const std::vector<TokenRow>& tokens) override;
  Status trim_tokens(int64_t expired_ms, int64_t rows_max) override;
  Result<bool> set_token_ttl(int64_t ttl_ms, int64_t now_ms) override;
  Status set_meta(const Meta& meta) override;
  Status commit() override;

 private:
  Status run(Statement& statement);
  Status put_auth(std::string_view state);
  Status create_table(const char* sql, bool* exists);
  void rollback();
  SqliteStore& store_;
  Meta meta_;
  OptionalTables tables_;
  // After an error SQLite may have rolled back by itself, and a statement after that would be a transaction of its own.
  Status state_;
  bool committed_ = false;
};

}  // namespace store
