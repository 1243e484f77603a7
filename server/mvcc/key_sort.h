// Sorts pointers to entries by key. It compares seven bytes of the keys at a time, copied next to the pointers, so it
// reads each entry a few times instead of once per comparison.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>
#include <vector>

namespace mvcc {

inline constexpr size_t kSortDigitBytes = 7;

// The first seven bytes, then the length capped at eight. Different digits order as their strings do.
inline uint64_t sort_digit_of(std::string_view bytes) {
  uint64_t word = 0;
  if (bytes.size() > kSortDigitBytes) {
    std::memcpy(&word, bytes.data(), sizeof word);
  } else {
    for (size_t i = 0; i < bytes.size(); ++i) word |= uint64_t{static_cast<uint8_t>(bytes[i])} << (8 * i);
  }
  return (std::byteswap(word) & ~uint64_t{0xff}) | std::min(bytes.size(), sizeof word);
}

// Entry has key(). The keys are distinct.
template <class Entry>
void sort_by_key(std::span<Entry*> entries) {
  struct Item {
    uint64_t digit;
    Entry* entry;
  };
  struct Group {
    std::span<Item> items;
    size_t depth;  // bytes known to be equal in all its keys
  };
  if (entries.size() < 2) return;
  std::vector<Item> items;
  items.reserve(entries.size());
  for (Entry* entry : entries) items.push_back({0, entry});
  std::vector<Group> groups{{items, 0}};
  while (!groups.empty()) {
    const Group group = groups.back();
    groups.pop_back();
    std::string_view shared = group.items.front().entry->key().substr(group.depth);
    for (auto item = group.items.rbegin(); item != group.items.rend() && !shared.empty(); ++item) {
      const std::string_view rest = item->entry->key().substr(group.depth);
      if (!rest.starts_with(shared)) shared = {shared.begin(), std::ranges::mismatch(shared, rest).in1};
    }
    const size_t depth = group.depth + shared.size();
    for (Item& item : group.items) item.digit = sort_digit_of(item.entry->key().substr(depth));
    std::sort(group.items.begin(), group.items.end(), [](const Item& a, const Item& b) { return a.digit < b.digit; });
    for (size_t begin = 0, end = 0; begin < group.items.size(); begin = end) {
      while (end < group.items.size() && group.items[end].digit == group.items[begin].digit) ++end;
      if (end - begin > 1) groups.push_back({group.items.subspan(begin, end - begin), depth + kSortDigitBytes});
    }
  }
  std::ranges::transform(items, entries.begin(), &Item::entry);
}

}  // namespace mvcc
