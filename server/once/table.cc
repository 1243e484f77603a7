#include "once/table.h"

#include <algorithm>
#include <vector>

#include "base/check.h"
#include "mvcc/content_hash.h"

namespace once {
namespace {

// This row has no state. It records that the feature is enabled; no log entry has its index.
constexpr int64_t kEnabledRow = 0;

}  // namespace

Result<Table> Table::load(store::Store& store, int64_t bytes_max) {
  TRY_ASSIGN(const auto stored_rows, store.load_clients());
  Table table;
  table.bytes_max_ = bytes_max;
  for (const store::ClientRow& stored_row : stored_rows) {
    const uint64_t hash = mvcc::client_hash_of(stored_row.id, stored_row.state);
    table.hash_ += hash;
    table.enabled_ = true;
    if (stored_row.id == kEnabledRow) continue;
    conclavepb::StoredClient stored;
    if (!stored.ParseFromString(stored_row.state)) {
      return fail(Code::kDataLoss, "cannot decode the stored client " + std::to_string(stored_row.id));
    }
    table.insert(stored_row.id, std::move(stored)).counted_hash = hash;
  }
  const auto used_index = [&table](int64_t id) { return table.rows_.at(id).client.stored().used_index(); };
  for (auto& [user, owner] : table.owners_) {
    owner.clients.sort([&](int64_t a, int64_t b) { return used_index(a) < used_index(b); });
  }
  return table;
}

void Table::enable() {
  if (std::exchange(enabled_, true)) return;
  hash_ += mvcc::client_hash_of(kEnabledRow, {});
  unsaved_[kEnabledRow].encoded = true;
}

void Table::add(const ClientId& id, const std::string& user) {
  conclavepb::StoredClient stored;
  stored.set_random(id.random);
  stored.set_user(user);
  stored.set_used_index(static_cast<uint64_t>(id.index));
  insert(id.index, std::move(stored));
  changed(id);
}

Table::Row& Table::insert(int64_t id, conclavepb::StoredClient stored) {
  Owner& owner = owners_[stored.user()];
  const auto place = owner.clients.insert(owner.clients.end(), id);
  Row& row = rows_.emplace(id, Row{.client = Client(std::move(stored)), .owner = &owner, .place = place}).first->second;
  count_bytes(row);
  return row;
}

Client* Table::find(const ClientId& id) {
  const auto found = rows_.find(id.index);
  return found != rows_.end() && found->second.client.stored().random() == id.random ? &found->second.client : nullptr;
}

void Table::changed(const ClientId& id) {
  Row& row = rows_.at(id.index);
  row.owner->clients.splice(row.owner->clients.end(), row.owner->clients, row.place);
  count_bytes(row);
  const auto [unsaved, is_first_change] = unsaved_.try_emplace(id.index);
  unsaved->second.encoded = false;
  if (is_first_change) unsaved_bytes_ += row.counted_bytes;
  while (bytes_ > bytes_max_) evict();
}

void Table::count_bytes(Row& row) {
  const int64_t growth = row.client.bytes() - std::exchange(row.counted_bytes, row.client.bytes());
  row.owner->bytes += growth;
  bytes_ += growth;
}

// Only the user with the largest share loses a client, so no user is reduced below an equal share.
void Table::evict() {
  const auto largest = std::ranges::max_element(owners_, {}, [](const auto& owner) { return owner.second.bytes; });
  remove(largest->second.clients.front());
  ++evictions_;
}

void Table::remove(int64_t id) {
  const auto removed = rows_.extract(id);
  const Row& row = removed.mapped();
  bytes_ -= row.counted_bytes;
  hash_ -= row.counted_hash;
  row.owner->bytes -= row.counted_bytes;
  row.owner->clients.erase(row.place);
  if (row.owner->clients.empty()) owners_.erase(row.client.stored().user());
  unsaved_[id] = {.state = {}, .encoded = true};
}

void Table::remove_clients_of(const std::string& user) {
  const auto owner = owners_.find(user);
  if (owner == owners_.end()) return;
  for (const int64_t id : std::vector(owner->second.clients.begin(), owner->second.clients.end())) remove(id);
}

void Table::remove_all_clients() {
  while (!owners_.empty()) remove(owners_.begin()->second.clients.front());
}

uint64_t Table::hash() {
  for (auto& [id, unsaved] : unsaved_) {
    if (std::exchange(unsaved.encoded, true)) continue;
    Row& row = rows_.at(id);
    CHECK(row.client.stored().SerializeToString(&unsaved.state), "a client's row is too large to encode", id);
    hash_ -= std::exchange(row.counted_hash, mvcc::client_hash_of(id, unsaved.state));
    hash_ += row.counted_hash;
  }
  return hash_;
}

Status Table::save(store::WriteTxn& txn) {
  hash();
  for (const auto& [id, unsaved] : unsaved_) {
    TRY(id == kEnabledRow || rows_.contains(id) ? txn.put_client(id, unsaved.state) : txn.delete_client(id));
  }
  unsaved_.clear();
  unsaved_bytes_ = 0;
  return {};
}

}  // namespace once
