// The key index: every key with the row ids of its revisions that are not compacted, in key order. Of the newest
// revision it also keeps what compares, puts and keys-only reads need, so that those read no row.
//
// Threads: the apply thread is the only one that changes it, each change under the write lock; so the apply thread
// itself reads without a lock. Other threads read under the read lock in slices of kSliceKeysMax keys. Revisions above
// the published one may be there (staged): readers give the revision that they read at and do not see beyond it.
//
// Memory: 52 bytes and the key in one block a key, about 10 in the tree; one more block for keys with several
// revisions.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/result.h"
#include "base/thread.h"
#include "mvcc/key_table.h"
#include "mvcc/key_tree.h"
#include "mvcc/read_budget.h"
#include "mvcc/revision.h"
#include "store/store.h"

namespace mvcc {

inline constexpr int kSliceKeysMax = 512;  // keys seen under one hold of the lock (some 20 us)

// [from, to) as requests say it. Views: not to outlive the request.
struct Interval {
  std::string_view from;
  std::string_view to;
  bool single = false;     // just the key `from`
  bool unbounded = false;  // all keys >= from

  static Interval of(std::string_view key, std::string_view range_end) {
    if (range_end.empty()) return {key, {}, true, false};
    if (range_end == std::string_view("\0", 1)) return {key, {}, false, true};
    return {key, range_end, false, false};
  }
  bool reaches(std::string_view key) const { return single ? key == from : unbounded || key < to; }
};

// A row id with a mark for tombstones in one word that orders as row ids do.
class Stamp {
 public:
  Stamp() = default;
  Stamp(store::RowId id, bool tombstone) : bits_(static_cast<uint64_t>(id) << 1 | (tombstone ? 1 : 0)) {}
  store::RowId id() const { return static_cast<store::RowId>(bits_ >> 1); }
  bool tombstone() const { return (bits_ & 1) != 0; }
  int64_t revision() const { return revision_of(id()).main; }

 private:
  uint64_t bits_ = 0;
};

// A key as it was at some revision.
struct Found {
  store::RowId id = 0;  // 0: absent then
  bool newest = false;  // only then the rest is known
  int64_t create_revision = 0;
  int64_t version = 0;
  int64_t lease = 0;
};

class KeyIndex {
 public:
  struct Newest {
    int64_t create_revision = 0;
    int64_t version = 0;
    int64_t lease = 0;
    uint64_t hash = 0;
  };

  class Entry {
   public:
    std::string_view key() const { return {reinterpret_cast<const char*>(this) + kKeyOffset, key_size_}; }
    bool alive() const { return !head_.tombstone(); }  // now, staged writes included
    Stamp head() const { return head_; }
    int64_t create_revision() const { return create_revision_; }
    int64_t version() const { return version_; }
    int64_t lease() const { return lease_; }
    // Cheap: false says that compaction at `compacted` drops nothing of this entry.
    bool may_drop(int64_t compacted) const {
      return older_ != nullptr || (head_.tombstone() && head_.revision() < compacted);
    }
    // content_hash_of() the newest row; 0: not known. Apply thread only, so it changes without the lock.
    uint64_t hash() const { return hash_; }
    void set_hash(uint64_t hash) { hash_ = hash; }

   private:
    friend class KeyIndex;
    struct History {
      std::vector<Stamp> stamps;  // ascending, all older than the head
      size_t first = 0;           // those before it are forgotten; cut off now and then, so that forgetting stays cheap
    };
    static constexpr size_t kKeyOffset = 52;  // behind key_size_: the padding at the end is used

    Stamp head_;
    int64_t create_revision_ = 0;
    int64_t version_ = 0;
    int64_t lease_ = 0;
    uint64_t hash_ = 0;
    std::unique_ptr<History> older_;
    uint32_t key_size_ = 0;

    Entry() = default;
    static Entry* make(std::string_view key);
    static void destroy(Entry* entry);
    std::span<const Stamp> older() const;
    void set(const Newest& newest);
    void push(Stamp stamp);           // the head becomes history
    void pop();                       // the reverse
    bool forget(store::RowId up_to);  // all revisions up to this one; true: nothing is left
    Found at(int64_t revision) const;
  };

  KeyIndex() = default;
  ~KeyIndex();
  KeyIndex(const KeyIndex&) = delete;
  KeyIndex& operator=(const KeyIndex&) = delete;

  // --- loading (mvcc/index_loader.h), before the index is shared
  void prefetch(uint64_t key_hash) const NO_THREAD_SAFETY_ANALYSIS { table_.prefetch(key_hash); }
  // Rows come in the order of their IDs. Returns the key's entry, and whether this row created it.
  std::pair<Entry*, bool> load_row(std::string_view key, uint64_t key_hash, Stamp stamp,
                                   const Newest& newest) NO_THREAD_SAFETY_ANALYSIS;
  void finish_load(std::span<Entry* const> sorted) EXCLUDES(lock_);  // all entries, in key order

  // --- any thread; false: `revision` is below what compaction left (see forget)
  bool find_at(std::string_view key, int64_t revision, Found* found) const EXCLUDES(lock_);
  // The keys alive at `revision`, in either order, until visit(key, found) returns false. It runs under the lock.
  // Both this and count() charge the entries that they pass to `budget`, and end early once it is exceeded.
  template <class Visit>
  bool walk(const Interval& interval, int64_t revision, bool descending, Visit&& visit,
            ReadBudget* budget = nullptr) const EXCLUDES(lock_);
  // The number of keys alive at `revision`. Takes logarithmic time, plus a leaf for each key that was created or
  // deleted after that revision.
  bool count(const Interval& interval, int64_t revision, int64_t* count, ReadBudget* budget = nullptr) const
      EXCLUDES(lock_);
  int64_t live_published() const { return live_published_.load(std::memory_order_relaxed); }

  // --- apply thread
  Entry* find(std::string_view key) const NO_THREAD_SAFETY_ANALYSIS;
  // Entries of the interval, dead ones included, until visit(entry) returns false. No change of the index meanwhile.
  template <class Visit>
  void each(const Interval& interval, Visit&& visit) const NO_THREAD_SAFETY_ANALYSIS;

  // `entry`: what find(key) said.
  void stage_put(std::string_view key, Entry* entry, store::RowId id, const Newest& newest) EXCLUDES(lock_);
  void stage_erase(Entry& entry, store::RowId id) EXCLUDES(lock_);
  // Ends the batch: keeps what is staged, or takes it out again, newest first. Each staged write is told with the row
  // that it replaced (0: none) or with its own.
  template <class Visit>
  void accept(Visit&& replaced) NO_THREAD_SAFETY_ANALYSIS;
  template <class Visit>
  void undo(Visit&& staged) EXCLUDES(lock_);

  // Compaction at C drops the revisions of a key up to `up_to` (all below the one that is visible at C).
  struct Trim {
    Entry* entry;
    store::RowId up_to;
  };
  // The first `max` with ids above `above` of what compaction at `compacted` drops of this entry, oldest first.
  static std::vector<Stamp> droppable(const Entry& entry, int64_t compacted, store::RowId above, size_t max);
  // From here on reads below `compacted` find the revision forgotten.
  void forget(std::span<const Trim> trims, int64_t compacted) EXCLUDES(lock_);

 private:
  static constexpr size_t kUndoKept = 16384;  // capacity that a batch leaves to the next one

  // How an entry was before a staged write.
  struct Undo {
    Entry* entry;
    Stamp head;
    Newest newest;
    bool fresh;  // there was no entry
  };

  static TreeScan scan_of(const Interval& interval) {
    return {.from = interval.from, .to = interval.unbounded ? std::nullopt : std::optional(interval.to)};
  }
  // KeyTree::scan in slices, each under the lock. The interval is not a single key.
  template <class Skip, class Visit>
  bool scan(const Interval& interval, int64_t revision, bool descending, ReadBudget* budget, Skip&& skip,
            Visit&& visit) const EXCLUDES(lock_);
  void stage(Entry* entry, Stamp stamp, const Newest& newest) REQUIRES(lock_);
  void remove(Entry* entry) REQUIRES(lock_);

  mutable RwLock lock_;
  KeyTree<Entry> tree_ GUARDED_BY(lock_);    // for ranges
  KeyTable<Entry> table_ GUARDED_BY(lock_);  // for single keys
  int64_t floor_ GUARDED_BY(lock_) = -1;     // reads below it are refused
  std::vector<Undo> undo_;                   // apply thread
  std::atomic<int64_t> live_published_ = 0;
};

template <class Skip, class Visit>
bool KeyIndex::scan(const Interval& interval, int64_t revision, bool descending, ReadBudget* budget, Skip&& skip,
                    Visit&& visit) const {
  TreeScan slice = scan_of(interval);
  slice.descending = descending;
  for (std::string boundary;;) {
    slice.budget = kSliceKeysMax;
    ReadLock lock(lock_);
    if (revision < floor_) return false;
    tree_.scan(&slice, skip, visit);
    if (budget != nullptr) budget->read((kSliceKeysMax - slice.budget) * ReadBudget::kIndexEntryBytes);
    if (!slice.resume || (budget != nullptr && budget->exceeded())) return true;
    boundary = std::move(*slice.resume);
    slice.resume.reset();
    if (descending) {
      slice.to = boundary;
    } else {
      slice.from = boundary;
    }
  }
}

template <class Visit>
bool KeyIndex::walk(const Interval& interval, int64_t revision, bool descending, Visit&& visit,
                    ReadBudget* budget) const {
  if (interval.single) {
    Found found;
    if (!find_at(interval.from, revision, &found)) return false;
    if (found.id != 0) visit(interval.from, found);
    return true;
  }
  const auto all_deleted = [revision](int64_t live, int64_t changed) { return live == 0 && changed <= revision; };
  return scan(interval, revision, descending, budget, all_deleted, [&](const Entry& entry) {
    const Found found = entry.at(revision);
    return found.id == 0 || visit(entry.key(), found);
  });
}

template <class Visit>
void KeyIndex::each(const Interval& interval, Visit&& visit) const {
  if (interval.single) {
    if (Entry* entry = find(interval.from)) visit(*entry);
    return;
  }
  TreeScan all = scan_of(interval);
  const auto never = [](int64_t, int64_t) { return false; };
  tree_.scan(&all, never, visit);
}

template <class Visit>
void KeyIndex::accept(Visit&& replaced) {
  for (const Undo& undo : undo_) replaced(undo.fresh ? store::RowId{0} : undo.head.id());
  undo_.clear();
  if (undo_.capacity() > kUndoKept) undo_.shrink_to_fit();
  live_published_.store(tree_.live(), std::memory_order_relaxed);
}

template <class Visit>
void KeyIndex::undo(Visit&& staged) {
  while (!undo_.empty()) {
    WriteLock lock(lock_);
    for (int slice = 0; slice < kSliceKeysMax && !undo_.empty(); ++slice) {
      const Undo undo = undo_.back();
      undo_.pop_back();
      Entry& entry = *undo.entry;
      staged(entry.head().id());
      if (undo.fresh) {
        remove(&entry);
        continue;
      }
      const bool was_alive = entry.alive();
      entry.pop();
      if (entry.alive() != was_alive) tree_.toggled(entry);
      CHECK(entry.head().id() == undo.head.id(), entry.head().id(), undo.head.id());
      entry.set(undo.newest);
    }
  }
}

}  // namespace mvcc
