#include "member/alarms/write_growth.h"

#include <algorithm>
#include <optional>

namespace member {
namespace {

using Branch = google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>;
using etcdserverpb::Compare;

constexpr int64_t kRowOverheadBytes = 64;  // of a key-value or lease row, besides key and value
constexpr int64_t kPinnedValueBytesMax = 4096;

int64_t add_growth(const etcdserverpb::PutRequest& put, std::vector<Bytes>& copied_keys) {
  if (put.ignore_value()) copied_keys.push_back(put.key());
  return kRowOverheadBytes + std::ssize(put.key()) + std::ssize(put.value());
}

// Either branch of a transaction may run, so the larger one counts.
int64_t add_growth(const Branch& branch, std::vector<Bytes>& copied_keys) {
  int64_t sum = 0;
  for (const auto& operation : branch) {
    if (operation.has_request_put()) sum += add_growth(operation.request_put(), copied_keys);
    if (!operation.has_request_txn()) continue;
    const int64_t success = add_growth(operation.request_txn().success(), copied_keys);
    sum += std::max(success, add_growth(operation.request_txn().failure(), copied_keys));
  }
  return sum;
}

const Compare* find_equality(const etcdserverpb::TxnRequest& txn, const Bytes& key, Compare::CompareTarget target) {
  const auto found = std::ranges::find_if(txn.compare(), [&](const Compare& compare) {
    return compare.target() == target && compare.result() == Compare::EQUAL && compare.key() == key &&
           compare.range_end().empty();
  });
  return found == txn.compare().end() ? nullptr : &*found;
}

// The size of a small value that the success branch copies only while the key has its current create revision and
// version, as a lock's commit does. A write in flight that replaces the value also fails one of these compares.
std::optional<int64_t> pinned_value_bytes(const etcdserverpb::TxnRequest& txn, const Bytes& key, mvcc::Mvcc& data) {
  const Compare* created = find_equality(txn, key, Compare::CREATE);
  const Compare* version = find_equality(txn, key, Compare::VERSION);
  const mvcc::KeyValuePtr kv = created != nullptr && version != nullptr ? data.reader()->cached(key) : nullptr;
  if (!kv || kv->create_revision != created->create_revision() || kv->version != version->version())
    return std::nullopt;
  return std::ssize(kv->value) <= kPinnedValueBytesMax ? std::optional(std::ssize(kv->value)) : std::nullopt;
}

int64_t add_growth(const etcdserverpb::TxnRequest& txn, mvcc::Mvcc& data, std::vector<Bytes>& copied_keys) {
  int64_t success = add_growth(txn.success(), copied_keys);
  if (const auto pinned = copied_keys.size() == 1 ? pinned_value_bytes(txn, copied_keys[0], data) : std::nullopt) {
    success += *pinned;
    copied_keys.clear();
  }
  return std::max(success, add_growth(txn.failure(), copied_keys));
}

}  // namespace

WriteGrowth growth_of(const conclavepb::Entry& command, mvcc::Mvcc& data) {
  WriteGrowth growth;
  std::vector<Bytes>& keys = growth.copied_keys;
  if (command.has_put()) growth.bytes = add_growth(command.put(), keys);
  if (command.has_txn()) growth.bytes = add_growth(command.txn(), data, keys);
  if (command.has_lease_grant()) growth.bytes = kRowOverheadBytes;
  // A transaction writes a key at most once, also if both branches name it.
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return growth;
}

}  // namespace member
