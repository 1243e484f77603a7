// A set of keys, held as sorted, disjoint intervals.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace auth {

// The keys from `begin` up to, but excluding, `end`.
struct Interval {
  Bytes begin;
  std::optional<Bytes> end;  // none: unbounded

  // From etcd's notation: an empty `range_end` means one key, and "\0" means all keys from `key` on.
  static Interval of(std::string_view key, std::string_view range_end);
};

class KeyRanges {
 public:
  KeyRanges() = default;
  explicit KeyRanges(std::vector<Interval> intervals);  // merges those that overlap or touch

  const Interval* find(std::string_view key) const;  // the interval that contains `key`, or null

 private:
  std::vector<Interval> intervals_;
};

}  // namespace auth
