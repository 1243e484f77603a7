#include "mvcc/index_loader.h"

#include <algorithm>
#include <deque>
#include <future>
#include <limits>

#include "base/progress.h"
#include "mvcc/key_sort.h"

namespace mvcc {
namespace {

constexpr int64_t kPartsOfRemainder = 8;
constexpr size_t kTablePrefetchRows = 8;

}  // namespace

Result<HashRepairs> IndexLoader::load() {
  const int64_t parts = store_.stats().size_in_use_bytes / options_.load_part_bytes + 1;
  last_revision_ = std::max(last_revision_, store_.meta().compacted);
  const Status loaded = load_range(0, std::numeric_limits<store::RowId>::max(), parts);
  sort_by_key(std::span(entries_));
  index_.finish_load(entries_);  // also after an error: the index frees its entries through the tree
  TRY(loaded);
  note_revision(store_.meta().revision + 1);
  for (const auto& [id, entry] : unhashed_) {
    if (entry->head().id() == id) repairs_.missing.push_back(id);
  }
  return std::move(repairs_);
}

Status IndexLoader::load_range(store::RowId from, store::RowId to, int64_t parts) {
  const store::RowId last = std::min(to - 1, row_id({store_.meta().revision, kSubMax}));
  const int64_t width = std::max<int64_t>((last - from) / parts, 1);
  const bool threads = options_.load_threads > 0 && parts > 1;
  std::deque<std::future<Result<Part>>> reading;
  Part spare;  // its buffers are used again
  while (from < to || !reading.empty()) {
    while (from < to && std::ssize(reading) <= options_.load_threads) {
      spare.from = from;
      spare.to = from = --parts > 0 && width < to - from ? from + width : to;
      reading.push_back(std::async(threads ? std::launch::async | std::launch::deferred : std::launch::deferred,
                                   &IndexLoader::read, this, std::exchange(spare, {})));
    }
    TRY_ASSIGN(spare, reading.front().get());
    reading.pop_front();
    add(spare);
    note_progress();
    // Compaction and large transactions spread the rows unevenly, so a part can hold more than its buffers take.
    if (spare.from < spare.to) TRY(load_range(spare.from, spare.to, kPartsOfRemainder));
  }
  return {};
}

Result<IndexLoader::Part> IndexLoader::read(Part part) const {
  part.heads.clear();
  part.keys.clear();
  part.orphans.clear();
  TRY_ASSIGN(const auto view, store_.read());
  store::RowId end = part.to;
  TRY(view->scan(part.from, part.to, true, [&](const store::RowView& row) {
    part.heads.push_back({.stamp = Stamp(row.id, row.version == 0),
                          .newest = {row.create_revision, row.version, row.lease, 0},
                          .key_hash = KeyTable<KeyIndex::Entry>::hash(row.key),
                          .key_size = static_cast<uint32_t>(row.key.size()),
                          .lacks_hash = row.value_size >= kHashedValueBytes});
    part.keys += row.key;
    if (std::cmp_less(part.keys.size() + part.heads.size() * sizeof(Head), options_.load_part_bytes)) return true;
    end = row.id + 1;
    return false;
  }));
  TRY_ASSIGN(const auto hashes, view->row_hashes(part.from, end));
  auto head = part.heads.begin();
  for (const store::RowHash& stored : hashes) {
    while (head != part.heads.end() && head->stamp.id() < stored.id) ++head;
    if (head == part.heads.end() || head->stamp.id() != stored.id) {
      part.orphans.push_back(stored.id);
      continue;
    }
    head->newest.hash = stored.hash;
    head->lacks_hash = false;
  }
  part.from = end;
  return part;
}

// After the compacted revision, every write has left rows. So a hole is a skip, and ends with the revision skipped to.
void IndexLoader::note_revision(int64_t revision) {
  if (revision - last_revision_ > 2) skipped_.push_back({last_revision_ + 1, revision - 1});
  last_revision_ = std::max(last_revision_, revision);
}

void IndexLoader::add(const Part& part) {
  const char* key = part.keys.data();
  for (size_t i = 0; i < part.heads.size(); ++i) {
    if (i + kTablePrefetchRows < part.heads.size()) index_.prefetch(part.heads[i + kTablePrefetchRows].key_hash);
    const Head& head = part.heads[i];
    const auto [entry, is_new] = index_.load_row({key, head.key_size}, head.key_hash, head.stamp, head.newest);
    key += head.key_size;
    note_revision(head.stamp.revision());
    if (is_new) entries_.push_back(entry);
    if (head.newest.lease != 0) saw_leases_ = true;
    if (head.lacks_hash) unhashed_.emplace_back(head.stamp.id(), entry);
  }
  repairs_.orphans.insert(repairs_.orphans.end(), part.orphans.begin(), part.orphans.end());
}

}  // namespace mvcc
