#include "auth/key_ranges.h"

#include <algorithm>

namespace auth {

Interval Interval::of(std::string_view key, std::string_view range_end) {
  if (range_end.empty()) return {Bytes(key), Bytes(key) + '\0'};
  if (range_end == std::string_view("\0", 1)) return {Bytes(key), std::nullopt};
  return {Bytes(key), Bytes(range_end)};
}

KeyRanges::KeyRanges(std::vector<Interval> intervals) {
  std::sort(intervals.begin(), intervals.end(), [](const Interval& a, const Interval& b) { return a.begin < b.begin; });
  for (Interval& next : intervals) {
    Interval* last = intervals_.empty() ? nullptr : &intervals_.back();
    if (last == nullptr || (last->end && *last->end < next.begin)) {
      intervals_.push_back(std::move(next));
    } else if (last->end && (!next.end || *last->end < *next.end)) {
      last->end = std::move(next.end);
    }
  }
}

const Interval* KeyRanges::find(std::string_view key) const {
  const auto after = std::upper_bound(intervals_.begin(), intervals_.end(), key,
                                      [](std::string_view k, const Interval& in) { return k < in.begin; });
  if (after == intervals_.begin()) return nullptr;
  const Interval& candidate = *std::prev(after);
  return !candidate.end || key < *candidate.end ? &candidate : nullptr;
}

}  // namespace auth
