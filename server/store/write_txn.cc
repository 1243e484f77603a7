#include "store/write_txn.h"

#include "base/check.h"
#include "store/format.h"

namespace store {

Result<WriterStatements> WriterStatements::prepare(Connection& connection) {
  WriterStatements made;
  TRY_ASSIGN(made.begin, connection.prepare("BEGIN IMMEDIATE"));
  TRY_ASSIGN(made.commit, connection.prepare("COMMIT"));
  TRY_ASSIGN(made.rollback, connection.prepare("ROLLBACK"));
  TRY_ASSIGN(made.put_row, connection.prepare("INSERT INTO kv VALUES(?1, ?2, ?3, ?4, ?5, ?6)"));
  TRY_ASSIGN(made.delete_row, connection.prepare("DELETE FROM kv WHERE id=?1"));
  TRY_ASSIGN(made.put_lease, connection.prepare("INSERT OR REPLACE INTO lease VALUES(?1, ?2, ?3)"));
  TRY_ASSIGN(made.delete_lease, connection.prepare("DELETE FROM lease WHERE id=?1"));
  TRY_ASSIGN(made.set_meta, connection.prepare("UPDATE meta SET applied_index=?1, applied_term=?2, revision=?3, "
                                               "compacted=?4, compaction_finished=?5, content_hash=?6 WHERE id=1"));
  TRY_ASSIGN(made.set_meta_blobs, connection.prepare("UPDATE meta SET membership=?1, alarms=?2 WHERE id=1"));
  TRY_ASSIGN(made.free_pages, connection.prepare("PRAGMA freelist_count"));
  return made;
}

Status WriterStatements::prepare_for_row_hashes(Connection& connection) {
  TRY_ASSIGN(put_row_hash, connection.prepare("INSERT INTO row_hash VALUES(?1, ?2)"));
  TRY_ASSIGN(delete_row_hash, connection.prepare("DELETE FROM row_hash WHERE id=?1"));
  return {};
}

// An update in place rewrites only the pages that change, which INSERT OR REPLACE does not.
Status WriterStatements::prepare_for_clients(Connection& connection) {
  TRY_ASSIGN(put_client,
             connection.prepare("INSERT INTO client VALUES(?1, ?2) ON CONFLICT(id) DO UPDATE SET state=?2"));
  TRY_ASSIGN(delete_client, connection.prepare("DELETE FROM client WHERE id=?1"));
  return {};
}

SqliteStore::SqliteWriteTxn::SqliteWriteTxn(SqliteStore& store)
    : store_(store), meta_(store.meta_), tables_(store.tables_) {
  store_.write_txn_alive_ = true;
}

SqliteStore::SqliteWriteTxn::~SqliteWriteTxn() {
  if (committed_) return;
  rollback();
  store_.write_txn_alive_ = false;
}

// What fails here is already told by Failure, or leaves SQLite outside a transaction.
void SqliteStore::SqliteWriteTxn::rollback() {
  if (store_.writer_->in_transaction()) (void)store_.statements_.rollback.run();
}

Status SqliteStore::SqliteWriteTxn::run(Statement& statement) {
  CHECK(!committed_);
  TRY(state_);
  state_ = statement.run();
  return state_;
}

Status SqliteStore::SqliteWriteTxn::put_row(const RowView& row) {
  return run(store_.statements_.put_row.bind(1, row.id)
                 .bind(2, row.key)
                 .bind(3, row.create_revision)
                 .bind(4, row.version)
                 .bind(5, row.lease)
                 .bind(6, row.value));
}

Status SqliteStore::SqliteWriteTxn::put_row_hash(const RowHash& hash) {
  TRY(state_);
  if (!tables_.row_hash) {
    state_ =
        create_table("CREATE TABLE row_hash(id INTEGER PRIMARY KEY, hash INTEGER NOT NULL) STRICT", &tables_.row_hash);
    if (state_) state_ = store_.statements_.prepare_for_row_hashes(*store_.writer_);
    TRY(state_);
  }
  return run(store_.statements_.put_row_hash.bind(1, hash.id).bind(2, static_cast<int64_t>(hash.hash)));
}

Status SqliteStore::SqliteWriteTxn::delete_row(RowId id) {
  TRY(run(store_.statements_.delete_row.bind(1, id)));
  return tables_.row_hash ? run(store_.statements_.delete_row_hash.bind(1, id)) : Status();
}

Result<std::optional<Row>> SqliteStore::SqliteWriteTxn::row(RowId id) {
  TRY(state_);
  return store_.writer_->row(id);
}

Status SqliteStore::SqliteWriteTxn::put_lease(const LeaseRow& lease) {
  return run(store_.statements_.put_lease.bind(1, lease.id).bind(2, lease.ttl).bind(3, lease.remaining));
}

Status SqliteStore::SqliteWriteTxn::delete_lease(int64_t id) {
  return run(store_.statements_.delete_lease.bind(1, id));
}

Status SqliteStore::SqliteWriteTxn::put_client(int64_t id, std::string_view state) {
  TRY(state_);
  if (!tables_.client) {
    state_ = create_table("CREATE TABLE client(id INTEGER PRIMARY KEY, state BLOB NOT NULL) STRICT", &tables_.client);
    if (state_) state_ = store_.statements_.prepare_for_clients(*store_.writer_);
    TRY(state_);
  }
  return run(store_.statements_.put_client.bind(1, id).bind(2, state));
}

Status SqliteStore::SqliteWriteTxn::delete_client(int64_t id) {
  return tables_.client ? run(store_.statements_.delete_client.bind(1, id)) : state_;
}

Status SqliteStore::SqliteWriteTxn::append_tokens(const std::vector<TokenRow>& tokens) {
  TRY(state_);
  if (!tables_.token) {
    state_ = create_table(
        "CREATE TABLE token(id INTEGER PRIMARY KEY, digest BLOB NOT NULL, user BLOB NOT NULL, "
        "auth_revision INTEGER NOT NULL, used_ms INTEGER NOT NULL) STRICT",
        &tables_.token);
    TRY(state_);
  }
  TRY_ASSIGN(auto insert, store_.writer_->prepare("INSERT INTO token VALUES(NULL, ?1, ?2, ?3, ?4)"));
  for (const TokenRow& token : tokens) {
    TRY(run(insert.bind(1, token.digest)
                .bind(2, token.user)
                .bind(3, static_cast<int64_t>(token.auth_revision))
                .bind(4, token.used_ms)));
  }
  return {};
}

Status SqliteStore::SqliteWriteTxn::trim_tokens(int64_t expired_ms, int64_t rows_max) {
  if (!tables_.token) return state_;
  TRY_ASSIGN(auto trim,
             store_.writer_->prepare("DELETE FROM token WHERE id < ifnull((SELECT id FROM token WHERE used_ms > ?1 AND "
                                     "id > (SELECT max(id) FROM token) - ?2 ORDER BY id LIMIT 1), ?3)"));
  return run(trim.bind(1, expired_ms).bind(2, rows_max).bind(3, INT64_MAX));
}

Result<bool> SqliteStore::SqliteWriteTxn::set_token_ttl(int64_t ttl_ms, int64_t now_ms) {
  TRY(state_);
  if (!tables_.token) return false;
  Connection& writer = *store_.writer_;
  if (!tables_.token_ttl) {
    state_ = create_table("CREATE TABLE token_ttl(id INTEGER PRIMARY KEY CHECK(id=1), ttl_ms INTEGER NOT NULL) STRICT",
                          &tables_.token_ttl);
    TRY(state_);
  } else {
    TRY_ASSIGN(auto select, writer.prepare("SELECT ttl_ms FROM token_ttl"));
    TRY_ASSIGN(const bool found, select.step());
    const int64_t recorded_ms = found ? select.integer(0) : 0;
    select.reset();
    if (recorded_ms == ttl_ms) return false;
    // A use that lies a whole TTL ahead means that the clock was set back, so its age is unknown.
    TRY_ASSIGN(auto expire, writer.prepare("DELETE FROM token WHERE used_ms <= ?1 OR used_ms >= ?2"));
    TRY(run(expire.bind(1, now_ms - recorded_ms).bind(2, now_ms + recorded_ms)));
  }
  TRY_ASSIGN(auto record, writer.prepare("INSERT OR REPLACE INTO token_ttl VALUES(1, ?1)"));
  TRY(run(record.bind(1, ttl_ms)));
  return true;
}

Status SqliteStore::SqliteWriteTxn::set_meta(const Meta& meta) {
  TRY(run(store_.statements_.set_meta.bind(1, static_cast<int64_t>(meta.applied_index))
              .bind(2, static_cast<int64_t>(meta.applied_term))
              .bind(3, meta.revision)
              .bind(4, meta.compacted)
              .bind(5, meta.compaction_finished)
              .bind(6, static_cast<int64_t>(meta.content_hash))));
  if (meta.membership != meta_.membership || meta.alarms != meta_.alarms) {
    TRY(run(store_.statements_.set_meta_blobs.bind(1, std::string_view(meta.membership))
                .bind(2, std::string_view(meta.alarms))));
  }
  if (meta.auth != meta_.auth) {
    state_ = put_auth(meta.auth.view());
    TRY(state_);
  }
  meta_ = meta;
  return {};
}

// The migration is part of the transaction, so a crash leaves either format whole. `exists` is a member of tables_.
Status SqliteStore::SqliteWriteTxn::create_table(const char* sql, bool* exists) {
  Connection& writer = *store_.writer_;
  // The table's root displaces another page, whose old position SQLite then reads. If this transaction allocated it,
  // it must be in the -wal first: the VFS takes a page that was never written for corruption.
  TRY(writer.status_of(sqlite3_db_cacheflush(writer.handle())));
  TRY(writer.run(sql));
  *exists = true;
  return writer.run("PRAGMA user_version=" + std::to_string(tables_.user_version()));
}

Status SqliteStore::SqliteWriteTxn::put_auth(std::string_view state) {
  if (!tables_.auth) {
    TRY(create_table("CREATE TABLE auth(id INTEGER PRIMARY KEY CHECK(id=1), state BLOB NOT NULL) STRICT",
                     &tables_.auth));
  }
  TRY_ASSIGN(auto insert, store_.writer_->prepare("INSERT OR REPLACE INTO auth VALUES(1, ?1)"));
  return insert.bind(1, state).run();
}

Status SqliteStore::SqliteWriteTxn::commit() {
  CHECK(!committed_);
  TRY(state_);
  Statement& free_pages = store_.statements_.free_pages;
  const auto counted = free_pages.step();
  const auto free = counted && *counted ? static_cast<uint32_t>(free_pages.integer(0)) : 0;
  free_pages.reset();
  state_ = counted ? store_.commit_by(store_.statements_.commit) : Status(fail(counted.error()));
  TRY(state_);
  committed_ = true;
  store_.write_txn_alive_ = false;
  store_.free_pages_.store(free);
  store_.meta_ = std::move(meta_);
  store_.tables_ = tables_;
  return {};
}

}  // namespace store
