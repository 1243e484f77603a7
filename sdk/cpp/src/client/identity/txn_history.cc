#include "client/identity/txn_history.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

namespace conclave::inline v1::internal {

namespace {

// Applies the filters, order and limit of `options` to all keys of its range.
RangeResult select_keys(std::vector<KeyValue> kvs, const RangeOptions& options) {
  RangeResult result{.count = std::ssize(kvs)};
  if (options.count_only) return result;
  const auto outside = [](Revision at, Revision min, Revision max) {
    return at < min || (max != Revision{} && at > max);
  };
  std::erase_if(kvs, [&](const KeyValue& kv) {
    return outside(kv.mod_revision, options.min_mod_revision, options.max_mod_revision) ||
           outside(kv.create_revision, options.min_create_revision, options.max_create_revision);
  });
  const auto less = [by = options.sort_by](const KeyValue& a, const KeyValue& b) {
    if (by == SortTarget::kKey) return a.key < b.key;
    return by == SortTarget::kValue ? a.value < b.value : numeric_field(a, by) < numeric_field(b, by);
  };
  std::ranges::sort(kvs, {}, &KeyValue::key);
  // Without an order or a filter, a member sorts only the keys that it has read for the limit: one more than that.
  const bool filtered = options.min_mod_revision != Revision{} || options.max_mod_revision != Revision{} ||
                        options.min_create_revision != Revision{} || options.max_create_revision != Revision{};
  if (options.order == SortOrder::kNone && !filtered && options.limit > 0 && std::ssize(kvs) > options.limit)
    kvs.resize(static_cast<std::size_t>(options.limit) + 1);
  std::ranges::stable_sort(kvs, [&](const KeyValue& a, const KeyValue& b) {
    return options.order == SortOrder::kDescend ? less(b, a) : less(a, b);
  });
  result.more = options.limit > 0 && std::ssize(kvs) > options.limit;
  if (result.more) kvs.resize(static_cast<std::size_t>(options.limit));
  if (options.keys_only) std::ranges::for_each(kvs, [](KeyValue& kv) { kv.value.clear(); });
  result.kvs = std::move(kvs);
  return result;
}

}  // namespace

Task<RangeResult> TxnHistory::range(RangeOptions options, const Read& read) const {
  const bool current = number(options.revision) <= 0;
  if (current) options.revision = before_;
  options.serializable = false;  // a lagging member does not have the revision
  RangeResult result = co_await read(options);
  if (current && before_ != after_ && result.count >= 0 && written(options)) {
    std::vector<KeyValue> kvs;
    for (const Revision at : std::array<Revision, 2>{before_, after_}) {
      const RangeOptions whole{
          .key = options.key, .prefix = options.prefix, .range_end = options.range_end, .revision = at};
      auto all = co_await read(whole);
      for (KeyValue& kv : all.kvs) {
        if (written({.key = kv.key}) == (at == after_)) kvs.push_back(std::move(kv));
      }
    }
    result = select_keys(std::move(kvs), options);
  }
  result.revision = written_.empty() ? before_ : after_;
  co_return result;
}

KeySpace::Range TxnHistory::interval_of(const RangeOptions& options) const {
  auto range = keys_.range(options.key, options.prefix, options.range_end).or_throw();
  if (range.end.empty()) range.end = range.key + '\0';
  return range;
}

bool TxnHistory::written(const RangeOptions& options) const {
  const auto starts_before_end = [](const KeySpace::Range& a, const KeySpace::Range& b) {
    return b.end == std::string(1, '\0') || a.key < b.end;
  };
  const auto range = interval_of(options);
  return std::ranges::any_of(
      written_, [&](const auto& other) { return starts_before_end(range, other) && starts_before_end(other, range); });
}

}  // namespace conclave::inline v1::internal
