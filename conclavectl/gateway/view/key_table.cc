#include "gateway/view/key_table.h"

#include <algorithm>

namespace gateway {

KeyTable::KeyTable(const Snapshot& snapshot, const KeyTable* previous)
    : resets_(snapshot.resets()),
      index_(next_index(previous != nullptr ? previous->index_ : 0, snapshot.revision())),
      deletions_known_from_(index_) {
  constexpr std::size_t kDeletedMax = 1000;
  snapshot.for_each([&](const Snapshot::Object& now) {
    const auto before = previous != nullptr ? previous->find(now.key, false) : std::span<const Entry>();
    const bool same = !before.empty() && before[0].stored && before[0].stored->value == now.value;
    entries_.push_back({now.key, snapshot.find(now.key), same ? before[0].index : index_});
  });
  if (previous == nullptr) return;
  for (const Entry& before : previous->entries_) {
    if (!snapshot.find(before.key)) entries_.push_back({before.key, nullptr, before.stored ? index_ : before.index});
  }
  if (entries_.size() > snapshot.size() + kDeletedMax) {
    entries_.resize(snapshot.size());
    return;
  }
  deletions_known_from_ = previous->deletions_known_from_;
  std::ranges::inplace_merge(entries_, entries_.begin() + static_cast<std::ptrdiff_t>(snapshot.size()), {},
                             &Entry::key);
}

std::span<const KeyTable::Entry> KeyTable::find(const std::string& key, bool recursive) const {
  const auto first = std::ranges::lower_bound(entries_, key, {}, &Entry::key);
  const auto matches = [&](const Entry& entry) { return recursive ? entry.key.starts_with(key) : entry.key == key; };
  return {first, std::partition_point(first, entries_.end(), matches)};
}

Index KeyTable::index_of(const std::string& key, bool recursive) const {
  const auto found = find(key, recursive);
  Index index = recursive || found.empty() ? deletions_known_from_ : 0;
  for (const Entry& entry : found) index = std::max(index, entry.index);
  return index;
}

}  // namespace gateway
