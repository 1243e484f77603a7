// Counts the unclaimed items of a queue, from its keys and their changes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "lock/lock_spec.h"
#include "recipes/queue_items.h"

namespace conclave::inline v1::internal {

// The result does not depend on the order between changes of items and changes of claims. It refers to `order`.
class UnclaimedItems {
 public:
  explicit UnclaimedItems(const QueueOrder& order) : order_(order), claims_prefix_(claims_prefix(order.name)) {}

  std::int64_t count() const { return count_; }

  // `kv` is below the queue's name or its claims_prefix().
  void put(const KeyValue& kv) {
    erase(kv.key);
    if (kv.key.starts_with(claims_prefix_)) {
      add(keys_[kv.key] = {.token = kv.create_revision, .weight = -1});
    } else if (is_item(order_, kv)) {
      add(keys_[kv.key] = {.token = kv.version > 1 ? kv.mod_revision : Revision{}, .weight = 1});
    }
  }

  void erase(const std::string& key) {
    if (const auto known = keys_.extract(key)) add({.token = known.mapped().token, .weight = -known.mapped().weight});
  }

 private:
  // An item and its claim have the same token, and cancel each other out.
  struct Entry {
    Revision token{};
    int weight = 0;
  };

  void add(Entry entry) {
    std::int64_t& sum = sums_[entry.token];
    count_ += std::max<std::int64_t>(sum + entry.weight, 0) - std::max<std::int64_t>(sum, 0);
    sum += entry.weight;
    if (sum == 0) sums_.erase(entry.token);
  }

  const QueueOrder& order_;
  const std::string claims_prefix_;
  std::map<std::string, Entry> keys_;
  std::map<Revision, std::int64_t> sums_;
  std::int64_t count_ = 0;
};

}  // namespace conclave::inline v1::internal
