#include "member/snapshots/snapshot_install.h"

#include <algorithm>

#include "base/check.h"
#include "base/log.h"
#include "member/data/data_folder.h"
#include "member/snapshots/live_hash.h"
#include "mvcc/revision.h"
#include "mvcc/row_hashes.h"
#include "store/format.h"

namespace member {
namespace {

constexpr uint64_t kTxnBytesMax = 4 << 20;
constexpr uint64_t kRowBytes = 64;  // of a row or lease beside key and value, in the database
constexpr uint64_t kCacheBytes = 8ULL << 20;

store::RowView view_of(const snapshot::Row& row) {
  return {.id = row.id,
          .key = row.key,
          .create_revision = row.create_revision,
          .version = row.version,
          .lease = row.lease,
          .value = row.value};
}

}  // namespace

SnapshotInstall::SnapshotInstall(Disk& disk, const Options& options)
    : disk_(disk), options_(options), hash_(std::make_unique<LiveHash>()) {}
SnapshotInstall::~SnapshotInstall() = default;

Result<std::unique_ptr<SnapshotInstall>> SnapshotInstall::begin(Disk& disk, const Options& options,
                                                                const std::string& file, uint64_t cluster_id) {
  std::unique_ptr<SnapshotInstall> install(new SnapshotInstall(disk, options));
  install->file_ = file;
  TRY_ASSIGN(install->reader_, snapshot::Reader::open(disk, file));
  const snapshot::Manifest& manifest = install->manifest();
  if (manifest.cluster_id != cluster_id) {
    return ::fail(Code::kFailedPrecondition, file + ": is a snapshot of another cluster");
  }
  install->generation_ = {manifest.term, manifest.index};
  if (manifest.index == 0) return ::fail(Code::kDataLoss, file + ": snapshot contains no applied entries");
  TRY(install->build_store());
  return install;
}

Result<std::unique_ptr<SnapshotInstall>> SnapshotInstall::begin_converted(Disk& disk, const Options& options,
                                                                          const std::string& file,
                                                                          std::shared_ptr<snapshot::Source> source) {
  std::unique_ptr<SnapshotInstall> install(new SnapshotInstall(disk, options));
  install->file_ = file;
  install->reader_ = std::move(source);
  install->hash_.reset();
  install->generation_ = {install->manifest().term, install->manifest().index};
  TRY(install->build_store());
  return install;
}

Status SnapshotInstall::build_store() {
  TRY_ASSIGN(const auto current, read_current(disk_, options_.data_dir));
  if (current == generation_) {
    return ::fail(Code::kFailedPrecondition, file_ + ": snapshot is already installed");
  }
  const std::string folder = store_folder(options_, generation_);
  TRY_ASSIGN(const bool there, disk_.exists(folder));
  if (there) TRY(disk_.remove_directory(folder));
  TRY(create_folder(disk_, folder));
  store::Options options = store_options(options_, generation_);
  options.cache_bytes = std::min(options.cache_bytes, kCacheBytes);
  options.readers_max = 1;
  TRY_ASSIGN(store_, store::Store::open(disk_, options, std::nullopt));
  return {};
}

Result<bool> SnapshotInstall::step() {
  CHECK(store_ != nullptr, generation_.name());
  if (store_->stats().wal_bytes >= wal_bytes_max() / 2) {
    TRY(checkpoint());
    return true;
  }
  if (!all_read_) {
    TRY(write_some());
    return true;
  }
  TRY(finish());
  return false;
}

// One transaction.
Status SnapshotInstall::write_some() {
  TRY_ASSIGN(auto txn, store_->begin());
  TRY(write(*txn));
  return txn->commit();
}

Status SnapshotInstall::write(store::WriteTxn& txn) {
  const uint64_t bytes_max = std::min(kTxnBytesMax, wal_bytes_max() / 8);
  const int64_t end = mvcc::row_id_after(manifest().revision);
  for (uint64_t bytes = 0; bytes < bytes_max;) {
    if (next_lease_ < chunk_.leases.size()) {
      const snapshot::Lease& lease = chunk_.leases[next_lease_++];
      TRY(txn.put_lease({.id = lease.id, .ttl = lease.ttl, .remaining = lease.remaining}));
      bytes += kRowBytes;
    } else if (next_row_ < chunk_.rows.size()) {
      const snapshot::Row& row = chunk_.rows[next_row_++];
      if (row.id <= 0 || row.id >= end) {
        return ::fail(Code::kDataLoss, file_ + ": has a row beyond its revision");
      }
      TRY(mvcc::put_row_and_hash(txn, view_of(row)));
      if (hash_) hash_->add(row);
      bytes += kRowBytes + row.key.size() + row.value.size();
    } else {
      TRY_ASSIGN(const bool more, load_chunk());
      if (!more) return {};
    }
  }
  return {};
}

Result<bool> SnapshotInstall::load_chunk() {
  next_lease_ = next_row_ = 0;
  TRY_ASSIGN(const bool more, reader_->next(chunk_));
  all_read_ = !more;
  return more;
}

// The rows are all there and the file was whole. Meta goes last: without it the store is an empty one.
Status SnapshotInstall::finish() {
  const snapshot::Manifest& from = manifest();
  if (hash_ && !hash_->matches(from)) {
    return ::fail(
        Code::kDataLoss,
        file_ + ": rows do not match the content hash in the manifest. The source member has a corrupt store or a bug");
  }
  hash_.reset();
  {
    TRY_ASSIGN(auto txn, store_->begin());
    for (const snapshot::ClientRow& client : from.clients) TRY(txn->put_client(client.id, client.state));
    TRY(txn->set_meta({.applied_index = from.index,
                       .applied_term = from.term,
                       .revision = from.revision,
                       .compacted = from.compacted,
                       .compaction_finished = from.compaction_finished,
                       .content_hash = from.content_hash,
                       .membership = from.membership,
                       .alarms = from.alarms,
                       .auth = store::SharedBytes(from.auth)}));
    TRY(txn->commit());
  }
  TRY(checkpoint());
  store_.reset();
  // With everything in the database, the -wal starts empty: whatever is found in it later came after this state.
  const std::string folder = store_folder(options_, generation_);
  TRY_ASSIGN(auto wal, disk_.open(folder + "/" + store::kWalName, OpenMode::kReadWrite));
  TRY(wal->truncate(0));
  TRY(wal->sync());
  return disk_.sync_directory(folder);
}

// Nobody else uses this store, so a checkpoint always gets to the end. No mark is logged: a crash does away with all of
// it.
Status SnapshotInstall::checkpoint() {
  TRY_ASSIGN(const auto begun, store_->begin_checkpoint());
  if (!begun) return {};
  const auto done = store_->run_checkpoint();
  store_->end_checkpoint();
  if (!done) return ::fail(done.error());
  CHECK(done->done, done->applied, done->frames);
  return {};
}

void SnapshotInstall::remove_unfinished(Disk& disk, const Options& options, const Generation& generation) {
  const auto current = read_current(disk, options.data_dir);
  if (!current || *current == generation) return;
  const std::string folder = store_folder(options, generation);
  const auto there = disk.exists(folder);
  if (!there || !*there) return;
  if (Status removed = disk.remove_directory(folder); !removed) {
    log_warn("cannot remove an incomplete store", {{"error", removed.error().message}});
  }
}

Status put_in_force(Disk& disk, const Options& options, const Generation& generation, uint64_t applied) {
  TRY_ASSIGN(const auto current, read_current(disk, options.data_dir));
  // Whose a mark of the log is follows from this order (log_lacks_generation).
  if (applied >= generation.index || (current && current->index >= generation.index && *current != generation)) {
    return ::fail(Code::kFailedPrecondition, options.data_dir + ": the store has applied index " +
                                                 std::to_string(applied) + " and is not older than the snapshot " +
                                                 generation.name());
  }
  return write_current(disk, options.data_dir, generation);
}

}  // namespace member
