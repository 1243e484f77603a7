#include "member/alarms/write_growth.h"

#include <algorithm>

namespace member {
namespace {

constexpr int64_t kRowOverheadBytes = 64;  // of a key-value or lease row, besides key and value

int64_t add_growth(const etcdserverpb::PutRequest& put, std::vector<Bytes>& copied_keys) {
  if (put.ignore_value()) copied_keys.push_back(put.key());
  return kRowOverheadBytes + std::ssize(put.key()) + std::ssize(put.value());
}

// Either branch may run, so the larger one counts.
int64_t add_growth(const etcdserverpb::TxnRequest& txn, std::vector<Bytes>& copied_keys) {
  int64_t largest = 0;
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    int64_t sum = 0;
    for (const auto& operation : *branch) {
      if (operation.has_request_put()) sum += add_growth(operation.request_put(), copied_keys);
      if (operation.has_request_txn()) sum += add_growth(operation.request_txn(), copied_keys);
    }
    largest = std::max(largest, sum);
  }
  return largest;
}

}  // namespace

WriteGrowth growth_of(const conclavepb::Entry& command) {
  WriteGrowth growth;
  std::vector<Bytes>& keys = growth.copied_keys;
  if (command.has_put()) growth.bytes = add_growth(command.put(), keys);
  if (command.has_txn()) growth.bytes = add_growth(command.txn(), keys);
  if (command.has_lease_grant()) growth.bytes = kRowOverheadBytes;
  // A transaction writes a key at most once, also if both branches name it.
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return growth;
}

}  // namespace member
