// Orders in a SQLite file that all instances share. Writes carry a fencing token, so an instance that was paused and
// lost its lock cannot overwrite the work of the next holder. All functions are thread-safe and throw on errors.
#pragma once

#include <conclave/types.h>

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

struct sqlite3;

struct Order {
  std::string id;
  std::int64_t quantity = 0;
  std::string state;  // "new", "paid" or "shipped"
};

class OrderStore {
 public:
  explicit OrderStore(const std::string& path);

  std::optional<Order> find(const std::string& id);
  // Creates the order if it is new, and fences out earlier lock holders. Returns nothing if `token` is stale.
  std::optional<Order> claim(const std::string& id, std::int64_t quantity, conclave::Token token);
  // Stands in for an external payment provider, so nothing here prevents a second payment.
  void record_payment(const std::string& id, conclave::Token token);
  // False if `token` is stale.
  bool mark_paid(const std::string& id, conclave::Token token);
  // Ships all paid orders and returns their number. Ships nothing if a later scheduler has run.
  std::size_t ship_paid(conclave::Token term);

 private:
  using Parameter = std::variant<std::int64_t, std::string>;
  using Row = std::vector<std::string>;
  // Runs one statement as one transaction.
  std::vector<Row> execute(const char* sql, std::initializer_list<Parameter> parameters = {});

  std::unique_ptr<sqlite3, int (*)(sqlite3*)> database_;
};
