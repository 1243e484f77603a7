// The replicated table of client identities. Its content, including which clients it evicts, depends on the log alone.
// One thread at a time.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <unordered_map>
#include <utility>

#include "base/result.h"
#include "once/client.h"
#include "once/identity.h"
#include "store/store.h"

namespace once {

// Of all clients, as Client::bytes() counts. Changing it needs a new entry version.
inline constexpr int64_t kTableBytesMax = 16 << 20;

// Changes take effect at once, and save() writes them. If its transaction does not commit, load the table again.
class Table {
 public:
  struct Stats {
    bool enabled = false;
    int64_t clients = 0;
    int64_t bytes = 0;
  };

  Table() = default;
  Table(Table&&) = default;
  Table& operator=(Table&&) = default;
  // Only tests pass another `bytes_max`. It must be the same for every member, and at every start.
  static Result<Table> load(store::Store& store, int64_t bytes_max = kTableBytesMax);
  int64_t bytes_max() const { return bytes_max_; }

  bool enabled() const { return enabled_; }
  void enable();

  // `id.index` is the entry's index. May evict other clients.
  void add(const ClientId& id, const std::string& user);
  // Null if the ID is unknown. Call changed() after modifying the client.
  Client* find(const ClientId& id);
  // Makes it the most recently used client and enforces bytes_max(), which may evict this client too.
  void changed(const ClientId& id);
  void remove_clients_of(const std::string& user);
  void remove_all_clients();

  uint64_t hash();  // the table's share of the content hash; 0 until it is enabled
  bool has_unsaved_changes() const { return !unsaved_.empty(); }
  int64_t unsaved_bytes() const { return unsaved_bytes_; }  // of the changed clients, each when it first changed
  Status save(store::WriteTxn& txn);

  Stats stats() const { return {enabled_, std::ssize(rows_), bytes_}; }
  int64_t take_evictions() { return std::exchange(evictions_, 0); }

 private:
  struct Owner {
    int64_t bytes = 0;
    std::list<int64_t> clients;  // the least recently used first
  };
  struct Row {
    Client client;
    Owner* owner = nullptr;
    std::list<int64_t>::iterator place = {};
    int64_t counted_bytes = 0;
    uint64_t counted_hash = 0;
  };
  struct Unsaved {
    Bytes state;
    bool encoded = false;  // `state` and the row's counted_hash are current
  };

  Row& insert(int64_t id, conclavepb::StoredClient stored);
  void count_bytes(Row& row);
  void evict();
  void remove(int64_t id);

  int64_t bytes_max_ = kTableBytesMax;
  bool enabled_ = false;
  std::unordered_map<int64_t, Row> rows_;
  std::map<std::string, Owner> owners_;
  std::map<int64_t, Unsaved> unsaved_;  // an ID without a row is to be deleted
  int64_t bytes_ = 0;
  int64_t unsaved_bytes_ = 0;
  uint64_t hash_ = 0;
  int64_t evictions_ = 0;
};

}  // namespace once
