// Random transactions on a few keys, and a text for comparing their responses.
#pragma once

#include <algorithm>
#include <cstdint>
#include <random>
#include <sstream>
#include <string>

#include "conclave/txn.h"

namespace conclave::testing {

inline std::string describe(const TxnResult& result, bool with_revisions) {
  std::ostringstream out;
  const auto add = [&](const KeyValue& kv) {
    out << kv.key << '=' << kv.value << '#' << kv.version << ' ';
    if (with_revisions) out << number(kv.create_revision) << '-' << number(kv.mod_revision) << ' ';
  };
  out << result.succeeded << '(';
  for (const OpResult& one : result.results) {
    if (const auto* range = one.range()) {
      out << "range " << range->count << ' ' << range->more << ' ';
      std::ranges::for_each(range->kvs, add);
    } else if (const auto* del = one.del()) {
      out << "del " << del->deleted << ' ';
      std::ranges::for_each(del->previous, add);
    } else if (const auto* put = one.put()) {
      add(put->previous.value_or(KeyValue{}));
    } else {
      out << describe(*one.txn(), with_revisions);
    }
  }
  return out.str() + ')';
}

enum class RevisionCompares : std::uint8_t { kNone, kSome };

inline Txn random_txn(std::mt19937& random, RevisionCompares compares, bool nested = false) {
  const auto below = [&](unsigned limit) { return static_cast<int>(random() % limit); };
  const auto key = [&] { return std::to_string(below(3)) + std::string(below(3), 'k'); };
  const auto operation = [&]() -> Op {
    const int kind = below(5);
    if (kind < 2) return op::put(key(), std::to_string(random()), {.prev_kv = below(2) == 0});
    if (kind == 2) return op::del(key(), {.prefix = below(3) == 0, .prev_kv = below(2) == 0});
    return op::range({.key = key().substr(0, below(2)),
                      .prefix = true,
                      .limit = below(4),
                      .order = static_cast<SortOrder>(1 + below(2)),
                      .sort_by = below(2) == 0 ? SortTarget::kKey : SortTarget::kValue,
                      .count_only = below(6) == 0});
  };
  Compare compare{.target = static_cast<CompareTarget>(below(5)),
                  .result = static_cast<CompareResult>(below(4)),
                  .key = key(),
                  .operand = below(3),
                  .prefix = below(2) == 0};
  const bool of_revision = compare.target == CompareTarget::kCreate || compare.target == CompareTarget::kMod;
  if (of_revision && compares == RevisionCompares::kNone) compare.target = CompareTarget::kVersion;
  if (compare.target == CompareTarget::kValue) compare.operand = std::to_string(random());
  Txn txn;
  txn.when(compare).then(operation()).otherwise(operation(), operation());
  if (!nested) txn.then(op::txn(random_txn(random, compares, true)), operation()).otherwise(operation());
  return txn;
}

}  // namespace conclave::testing
