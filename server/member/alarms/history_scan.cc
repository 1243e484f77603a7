#include "member/alarms/history_scan.h"

#include <algorithm>
#include <utility>

namespace member {
namespace {

constexpr size_t kHistorySliceRows = 1000;
constexpr int64_t kHistorySliceBytes = 1 << 20;
constexpr int64_t kHistoryMarks = 256;          // per `wanted_bytes`
constexpr int64_t kHistoryRowHeaderBytes = 24;  // typical for SQLite's cell header and the integer columns

int64_t history_row_bytes(const mvcc::KeyValue& kv) {
  return kHistoryRowHeaderBytes + std::ssize(kv.key) + std::ssize(kv.value);
}

}  // namespace

Result<bool> HistoryScan::advance(mvcc::Reader& reader, int64_t wanted_bytes) {
  skip_compacted(reader.at().compacted);
  if (events_.empty() && reclaimable_bytes() < wanted_bytes) TRY(load_events(reader));
  int64_t bytes = 0;
  for (size_t rows = 0; !events_.empty() && rows < kHistorySliceRows && bytes < kHistorySliceBytes; ++rows) {
    TRY_ASSIGN(const int64_t read, count(reader, events_.front()));
    bytes += read;
    events_.pop_front();
    if (!events_.empty() && events_.front().kv->mod_revision == position_.revision) continue;
    const int64_t marked = marks_.empty() ? reclaimed_.bytes : marks_.back().bytes;
    if (position_.bytes - marked > wanted_bytes / kHistoryMarks) marks_.push_back(position_);
    if (reclaimable_bytes() >= wanted_bytes) {
      events_.clear();
      loaded_revision_ = position_.revision;
    }
  }
  return events_.empty() && (reclaimable_bytes() >= wanted_bytes || loaded_revision_ >= reader.at().revision);
}

int64_t HistoryScan::revision_reclaiming(int64_t bytes) const {
  const auto mark = std::ranges::lower_bound(marks_, reclaimed_.bytes + bytes, {}, &Mark::bytes);
  return mark == marks_.end() ? position_.revision : mark->revision;
}

void HistoryScan::skip_compacted(int64_t compacted) {
  if (compacted > position_.revision) {
    *this = HistoryScan();
    position_.revision = compacted;
    loaded_revision_ = compacted - 1;
  }
  for (; !marks_.empty() && marks_.front().revision <= compacted; marks_.pop_front()) reclaimed_ = marks_.front();
  if (compacted == position_.revision) reclaimed_ = position_;
}

Status HistoryScan::load_events(mvcc::Reader& reader) {
  const int64_t latest = reader.at().revision;
  if (loaded_revision_ >= latest) return {};
  int64_t bytes = 0;
  bool has_room = true;
  const auto all_keys = [](std::string_view) { return true; };
  TRY(reader.history(loaded_revision_ + 1, latest, all_keys, [&](const mvcc::EventBatch& batch) {
    for (const mvcc::Event& event : batch.events) {
      bytes += history_row_bytes(*event.kv);
      events_.push_back(event);
    }
    loaded_revision_ = batch.revision;
    has_room = events_.size() < kHistorySliceRows && bytes < kHistorySliceBytes;
    return has_room;
  }));
  if (has_room) loaded_revision_ = latest;
  return {};
}

// Returns the size of the row that the event replaced.
Result<int64_t> HistoryScan::count(mvcc::Reader& reader, const mvcc::Event& event) {
  const mvcc::KeyValue& kv = *event.kv;
  int64_t replaced = 0;
  if (kv.version != 1 && kv.mod_revision > reader.at().compacted) {
    TRY_ASSIGN(const mvcc::KeyValuePtr previous, reader.get(kv.key, kv.mod_revision - 1));
    if (previous) replaced = history_row_bytes(*previous);
    if (previous && previous->lease == 0 && event.is_delete)
      position_.deleted_bytes += replaced + history_row_bytes(kv);
  }
  if (kv.mod_revision != position_.revision) position_.bytes += std::exchange(tombstone_bytes_, 0);
  position_.revision = kv.mod_revision;
  position_.bytes += replaced;
  if (event.is_delete) tombstone_bytes_ += history_row_bytes(kv);
  return replaced;
}

}  // namespace member
