#include "member/snapshots/store_copy.h"

#include <algorithm>
#include <string>
#include <utility>

#include "mvcc/revision.h"

namespace member {
namespace {

constexpr Time kCopySliceTime = std::chrono::milliseconds(2);
constexpr Time kCopyRestMax = std::chrono::milliseconds(5);
constexpr int kRowsPerLookAtClock = 64;

snapshot::Manifest manifest_of(const store::Meta& meta, uint64_t cluster_id) {
  return {.cluster_id = cluster_id,
          .index = meta.applied_index,
          .term = meta.applied_term,
          .revision = meta.revision,
          .compacted = meta.compacted,
          .compaction_finished = meta.compaction_finished,
          .content_hash = meta.content_hash,
          .membership = meta.membership,
          .alarms = meta.alarms,
          .auth = Bytes(meta.auth.view())};
}

}  // namespace

Result<std::unique_ptr<StoreCopy>> StoreCopy::begin(Clock& clock, std::shared_ptr<store::Store> store,
                                                    uint64_t cluster_id, uint64_t index_min) {
  std::unique_ptr<StoreCopy> copy(new StoreCopy(clock, std::move(store)));
  TRY_ASSIGN(const auto txn, copy->store_->read());
  TRY_ASSIGN(store::Meta meta, txn->whole_meta());
  TRY_ASSIGN(copy->leases_, txn->leases());
  if (meta.applied_index < index_min) {
    return ::fail(Code::kUnavailable, "this member has applied index " + std::to_string(meta.applied_index) +
                                          ", but the snapshot was requested at index " + std::to_string(index_min));
  }
  copy->manifest_ = manifest_of(meta, cluster_id);
  TRY_ASSIGN(auto clients, txn->clients());
  for (store::ClientRow& client : clients) copy->manifest_.clients.push_back({client.id, std::move(client.state)});
  copy->end_row_ = mvcc::row_id_after(meta.revision);
  copy->applied_seen_ = meta.applied_index;
  return copy;
}

Status StoreCopy::copy_leases(snapshot::Writer& writer) {
  for (const store::LeaseRow& lease : std::exchange(leases_, {})) {
    writer.add(snapshot::Lease{.id = lease.id, .ttl = lease.ttl, .remaining = lease.remaining});
    if (writer.full()) TRY(writer.flush());
  }
  return writer.flush();
}

// Runs `scan` in one transaction. It calls its second argument after each row, which returns whether to continue.
// Under write load a slice is followed by a pause of equal length, which leaves a core to the writes half of the time.
template <class Scan>
Status StoreCopy::slice(store::RowId& next, const Scan& scan) {
  const Time began = clock_.monotonic();
  int rows = 0;
  bool cut = false;
  TRY_ASSIGN(const auto txn, store_->read());
  TRY(scan(*txn, [&](store::RowId id, bool full) {
    next = id + 1;
    cut = full || (++rows % kRowsPerLookAtClock == 0 && clock_.monotonic() >= began + kCopySliceTime);
    return !cut;
  }));
  if (!cut) next = end_row_;
  const Time now = clock_.monotonic();
  const uint64_t applied = txn->meta().applied_index;
  next_slice_ = std::exchange(applied_seen_, applied) != applied ? now + std::min(now - began, kCopyRestMax) : kNow;
  return {};
}

Status StoreCopy::copy_slice(snapshot::Writer& writer) {
  TRY(slice(next_row_, [&](store::ReadTxn& txn, const auto& visited) {
    return txn.scan(next_row_, end_row_, false, [&](const store::RowView& row) {
      writer.add({.id = row.id,
                  .create_revision = row.create_revision,
                  .version = row.version,
                  .lease = row.lease,
                  .key = row.key,
                  .value = row.value});
      return visited(row.id, writer.full());
    });
  }));
  return writer.full() ? writer.flush() : Status();  // after the transaction has ended
}

Status StoreCopy::measure_slice() {
  return slice(next_measured_, [&](store::ReadTxn& txn, const auto& visited) {
    return txn.scan_sizes(next_measured_, end_row_, [&](store::RowId id, uint64_t bytes) {
      sizes_.add(bytes);
      return visited(id, false);
    });
  });
}

}  // namespace member
