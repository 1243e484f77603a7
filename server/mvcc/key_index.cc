#include "mvcc/key_index.h"

#include <cstring>
#include <limits>
#include <new>

#include "mvcc/content_hash.h"

namespace mvcc {

KeyIndex::Entry* KeyIndex::Entry::make(std::string_view key) {
  static_assert(sizeof(Entry) == 56 && alignof(Entry) == 8);
  // For Clang, libstdc++'s unique_ptr has no standard layout. Both compilers support offsetof without virtual bases.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Winvalid-offsetof"
  static_assert(offsetof(Entry, key_size_) + sizeof(key_size_) == kKeyOffset);
#pragma GCC diagnostic pop
  CHECK(key.size() <= std::numeric_limits<uint32_t>::max(), key.size());
  void* block = ::operator new(std::max(sizeof(Entry), kKeyOffset + key.size()));
  Entry* entry = new (block) Entry();
  entry->key_size_ = static_cast<uint32_t>(key.size());
  std::memcpy(static_cast<char*>(block) + kKeyOffset, key.data(), key.size());
  return entry;
}

void KeyIndex::Entry::destroy(Entry* entry) {
  entry->~Entry();
  ::operator delete(entry);
}

std::span<const Stamp> KeyIndex::Entry::older() const {
  if (!older_) return {};
  return std::span<const Stamp>(older_->stamps).subspan(older_->first);
}

void KeyIndex::Entry::set(const Newest& newest) {
  create_revision_ = newest.create_revision;
  version_ = newest.version;
  lease_ = newest.lease;
  hash_ = newest.hash;
}

void KeyIndex::Entry::push(Stamp stamp) {
  CHECK(stamp.id() > head_.id(), stamp.id(), head_.id());
  if (!older_) older_ = std::make_unique<History>();
  older_->stamps.push_back(head_);
  head_ = stamp;
}

void KeyIndex::Entry::pop() {
  CHECK(!older().empty(), key());
  head_ = older_->stamps.back();
  older_->stamps.pop_back();
  if (older().empty()) older_.reset();
}

bool KeyIndex::Entry::forget(store::RowId up_to) {
  if (older_) {
    std::vector<Stamp>& stamps = older_->stamps;
    size_t& first = older_->first;
    while (first < stamps.size() && stamps[first].id() <= up_to) ++first;
    if (first == stamps.size()) {
      older_.reset();
    } else if (first > stamps.size() / 2) {
      stamps.erase(stamps.begin(), stamps.begin() + static_cast<ptrdiff_t>(first));
      stamps.shrink_to_fit();
      first = 0;
    }
  }
  return !older_ && head_.id() <= up_to;
}

Found KeyIndex::Entry::at(int64_t revision) const {
  if (head_.revision() <= revision) {
    if (head_.tombstone()) return {};
    return {head_.id(), true, create_revision_, version_, lease_};
  }
  const auto stamps = older();
  const auto after =
      std::partition_point(stamps.begin(), stamps.end(), [&](Stamp stamp) { return stamp.revision() <= revision; });
  if (after == stamps.begin() || std::prev(after)->tombstone()) return {};
  return {.id = std::prev(after)->id()};
}

KeyIndex::~KeyIndex() {
  each({.from = {}, .to = {}, .single = false, .unbounded = true}, [](Entry& entry) {
    Entry::destroy(&entry);
    return true;
  });
}

bool KeyIndex::find_at(std::string_view key, int64_t revision, Found* found) const {
  const uint64_t hash = KeyTable<Entry>::hash(key);
  ReadLock lock(lock_);
  if (revision < floor_) return false;
  const Entry* entry = table_.find(key, hash);
  *found = entry == nullptr ? Found{} : entry->at(revision);
  return true;
}

bool KeyIndex::count(const Interval& interval, int64_t revision, int64_t* count, ReadBudget* budget) const {
  *count = 0;
  if (interval.single) return walk(interval, revision, false, [&](std::string_view, const Found&) { return ++*count; });
  const auto add_unchanged = [&](int64_t live, int64_t changed) {
    if (changed > revision) return false;
    *count += live;
    return true;
  };
  return scan(interval, revision, false, budget, add_unchanged, [&](const Entry& entry) {
    if (entry.at(revision).id != 0) ++*count;
    return true;
  });
}

KeyIndex::Entry* KeyIndex::find(std::string_view key) const { return table_.find(key, KeyTable<Entry>::hash(key)); }

void KeyIndex::stage_put(std::string_view key, Entry* entry, store::RowId id, const Newest& newest) {
  if (entry != nullptr) {
    WriteLock lock(lock_);
    stage(entry, Stamp(id, false), newest);
    return;
  }
  entry = Entry::make(key);
  entry->head_ = Stamp(id, false);
  entry->set(newest);
  undo_.push_back({entry, {}, {}, true});
  const uint64_t hash = KeyTable<Entry>::hash(key);
  WriteLock lock(lock_);
  tree_.insert(entry);
  table_.insert(entry, hash);
}

void KeyIndex::remove(Entry* entry) {
  tree_.erase(entry);
  table_.erase(entry, KeyTable<Entry>::hash(entry->key()));
  Entry::destroy(entry);
}

void KeyIndex::stage_erase(Entry& entry, store::RowId id) {
  CHECK(entry.alive(), entry.key());
  WriteLock lock(lock_);
  stage(&entry, Stamp(id, true), {});
}

void KeyIndex::stage(Entry* entry, Stamp stamp, const Newest& newest) {
  undo_.push_back(
      {entry, entry->head_, {entry->create_revision_, entry->version_, entry->lease_, entry->hash_}, false});
  const bool was_alive = entry->alive();
  entry->push(stamp);
  entry->set(newest);
  if (entry->alive() != was_alive) tree_.toggled(*entry);
}

std::vector<Stamp> KeyIndex::droppable(const Entry& entry, int64_t compacted, store::RowId above, size_t max) {
  // All below the newest revision at or below `compacted` go, and that one too if it is a tombstone. Rows of the
  // compacted revision itself stay: a watcher may still begin there. They go with the next compaction.
  std::vector<Stamp> drop;
  const auto stamps = entry.older();
  auto at = std::partition_point(stamps.begin(), stamps.end(), [&](Stamp stamp) { return stamp.id() <= above; });
  for (; at != stamps.end(); ++at) {
    if (at->revision() >= compacted || drop.size() == max) return drop;
    const Stamp next = at + 1 != stamps.end() ? at[1] : entry.head_;
    if (next.revision() > compacted && !at->tombstone()) return drop;
    drop.push_back(*at);
  }
  const Stamp head = entry.head_;
  if (head.tombstone() && head.id() > above && head.revision() < compacted && drop.size() < max) drop.push_back(head);
  return drop;
}

void KeyIndex::forget(std::span<const Trim> trims, int64_t compacted) {
  while (!trims.empty()) {
    const auto slice = trims.first(std::min<size_t>(trims.size(), kSliceKeysMax));
    trims = trims.subspan(slice.size());
    WriteLock lock(lock_);
    floor_ = std::max(floor_, compacted);
    for (const Trim& trim : slice) {
      if (trim.entry->forget(trim.up_to)) remove(trim.entry);
    }
  }
}

std::pair<KeyIndex::Entry*, bool> KeyIndex::load_row(std::string_view key, uint64_t key_hash, Stamp stamp,
                                                     const Newest& newest) {
  Entry* entry = table_.find(key, key_hash);
  const bool is_new = entry == nullptr;
  if (is_new) {
    entry = Entry::make(key);
    entry->head_ = stamp;
    table_.insert(entry, key_hash);
  } else {
    entry->push(stamp);
  }
  entry->set(newest);
  return {entry, is_new};
}

void KeyIndex::finish_load(std::span<Entry* const> sorted) {
  WriteLock lock(lock_);
  tree_.assign(sorted);
  live_published_.store(tree_.live(), std::memory_order_relaxed);
}

}  // namespace mvcc
