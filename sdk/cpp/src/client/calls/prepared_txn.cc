#include "client/calls/prepared_txn.h"

#include "codec/codec.h"

namespace conclave::inline v1::internal {

namespace {

// True if there is no range, put or delete at any depth. `compare` then points to one of the compares, if any exists.
bool only_compares(const Txn& txn, const Compare*& compare) {
  if (!txn.compares().empty()) compare = &txn.compares().front();
  for (const auto* branch : {&txn.then_ops(), &txn.otherwise_ops()}) {
    for (const Op& op : *branch) {
      const auto* nested = std::get_if<std::shared_ptr<const Txn>>(&op.what);
      if (nested == nullptr || !only_compares(**nested, compare)) return false;
    }
  }
  return true;
}

Result<TxnResult> take_without_extra_range(Response& response, const KeySpace& keys) {
  auto result = take_txn(response, keys);
  if (result && !result->succeeded && !result->results.empty()) result->results.pop_back();
  return result;
}

}  // namespace

PreparedTxn prepare_txn(const Txn& txn, const KeySpace& keys) {
  const Compare* compare = nullptr;
  if (!only_compares(txn, compare) || compare == nullptr) return {txn_request(keys, txn, Effect::kOnce), &take_txn};
  // Reading a compared key needs no further permission.
  Txn extended = txn;
  extended.otherwise(op::range({.key = compare->key, .prefix = compare->prefix, .count_only = true}));
  return {txn_request(keys, extended, Effect::kOnce), &take_without_extra_range};
}

}  // namespace conclave::inline v1::internal
