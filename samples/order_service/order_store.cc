#include "order_store.h"

#include <sqlite3.h>

#include <stdexcept>

namespace {

constexpr int kBusyTimeoutMs = 10'000;

std::optional<Order> first_order(const std::vector<std::vector<std::string>>& rows) {
  if (rows.empty()) return std::nullopt;
  return Order{.id = rows[0][0], .quantity = std::stoll(rows[0][1]), .state = rows[0][2]};
}

}  // namespace

OrderStore::OrderStore(const std::string& path) : database_(nullptr, sqlite3_close) {
  sqlite3* database = nullptr;
  const int code = sqlite3_open_v2(path.c_str(), &database,
                                   SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_FULLMUTEX, nullptr);
  database_.reset(database);
  if (code != SQLITE_OK) throw std::runtime_error("cannot open the database " + path + ": " + sqlite3_errstr(code));
  sqlite3_busy_timeout(database, kBusyTimeoutMs);
  execute("PRAGMA journal_mode = WAL");
  execute("CREATE TABLE IF NOT EXISTS orders (id TEXT PRIMARY KEY, quantity INTEGER, state TEXT, fence INTEGER)");
  execute("CREATE INDEX IF NOT EXISTS orders_by_state ON orders (state)");
  execute("CREATE TABLE IF NOT EXISTS payments (order_id TEXT, fence INTEGER)");
  execute("CREATE TABLE IF NOT EXISTS scheduler (id INTEGER PRIMARY KEY, fence INTEGER)");
}

std::optional<Order> OrderStore::find(const std::string& id) {
  return first_order(execute("SELECT id, quantity, state FROM orders WHERE id = ?1", {id}));
}

std::optional<Order> OrderStore::claim(const std::string& id, std::int64_t quantity, conclave::Token token) {
  return first_order(execute(
      "INSERT INTO orders VALUES (?1, ?2, 'new', ?3) ON CONFLICT (id) DO UPDATE SET fence = ?3 WHERE fence < ?3 "
      "RETURNING id, quantity, state",
      {id, quantity, number(token)}));
}

void OrderStore::record_payment(const std::string& id, conclave::Token token) {
  execute("INSERT INTO payments VALUES (?1, ?2)", {id, number(token)});
}

bool OrderStore::mark_paid(const std::string& id, conclave::Token token) {
  return !execute("UPDATE orders SET state = 'paid' WHERE id = ?1 AND fence = ?2 RETURNING id", {id, number(token)})
              .empty();
}

std::size_t OrderStore::ship_paid(conclave::Token term) {
  execute("INSERT INTO scheduler VALUES (1, ?1) ON CONFLICT (id) DO UPDATE SET fence = ?1 WHERE fence < ?1",
          {number(term)});
  return execute(
             "UPDATE orders SET state = 'shipped' WHERE state = 'paid' AND (SELECT fence FROM scheduler) = ?1 "
             "RETURNING id",
             {number(term)})
      .size();
}

std::vector<OrderStore::Row> OrderStore::execute(const char* sql, std::initializer_list<Parameter> parameters) {
  // Statements that overlap on one connection would share a transaction, so the connection's own mutex is held.
  sqlite3_mutex* const mutex = sqlite3_db_mutex(database_.get());
  sqlite3_mutex_enter(mutex);
  const std::unique_ptr<sqlite3_mutex, void (*)(sqlite3_mutex*)> unlock(mutex, sqlite3_mutex_leave);
  const auto expect = [this](int code, int wanted) {
    if (code != wanted) throw std::runtime_error(std::string("database error: ") + sqlite3_errmsg(database_.get()));
  };

  sqlite3_stmt* statement = nullptr;
  expect(sqlite3_prepare_v2(database_.get(), sql, -1, &statement, nullptr), SQLITE_OK);
  const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> finalize(statement, sqlite3_finalize);
  int index = 0;
  for (const Parameter& parameter : parameters) {
    const auto* text = std::get_if<std::string>(&parameter);
    ++index;
    expect(text != nullptr ? sqlite3_bind_text(statement, index, text->c_str(), -1, SQLITE_STATIC)
                           : sqlite3_bind_int64(statement, index, std::get<std::int64_t>(parameter)),
           SQLITE_OK);
  }

  std::vector<Row> rows;
  int code = sqlite3_step(statement);
  for (; code == SQLITE_ROW; code = sqlite3_step(statement)) {
    Row& row = rows.emplace_back();
    for (int column = 0; column < sqlite3_column_count(statement); ++column) {
      const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(statement, column));
      row.emplace_back(text != nullptr ? text : "");
    }
  }
  expect(code, SQLITE_DONE);
  return rows;
}
