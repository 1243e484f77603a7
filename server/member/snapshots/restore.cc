#include "member/snapshots/restore.h"

#include <algorithm>
#include <optional>

#include "apply/members.h"
#include "member/data/data_folder.h"
#include "member/data/founding.h"
#include "member/data/log_binding.h"
#include "member/snapshots/restore_target.h"
#include "member/snapshots/saved_snapshot.h"
#include "member/snapshots/snapshot_install.h"
#include "mvcc/revision.h"
#include "once/table.h"
#include "snapshot/reader.h"
#include "store/store.h"

namespace member {
namespace {

constexpr size_t kCopiedBytes = 1 << 20;

// What a client saved, without padding and hash.
Status unwrap(Disk& disk, const Restoring& what, const std::string& to) {
  TRY_ASSIGN(const uint64_t size,
             check_saved(disk, what.file, what.check_hash ? SavedHash::kNeeded : SavedHash::kIgnored));
  TRY_ASSIGN(const auto from, disk.open(what.file, OpenMode::kRead));
  TRY_ASSIGN(const auto copy, disk.open(to, OpenMode::kCreateNew));
  Bytes piece(kCopiedBytes, '\0');
  for (uint64_t offset = 0; offset < size; offset += piece.size()) {
    piece.resize(std::min<uint64_t>(kCopiedBytes, size - offset));
    TRY_ASSIGN(const size_t got, from->read(offset, std::as_writable_bytes(std::span(piece))));
    if (got != piece.size()) return ::fail(Code::kDataLoss, what.file + ": file was truncated while being read");
    TRY(copy->write(offset, as_bytes(piece)));
  }
  return {};
}

Result<snapshot::Manifest> complete(SnapshotInstall& install) {
  for (bool more = true; more;) {
    TRY_ASSIGN(more, install.step());
  }
  return install.manifest();
}

// The rows and leases, as a generation of the store in the new folder.
Result<snapshot::Manifest> install(Disk& disk, const Options& options, const Restoring& what) {
  if (what.converted) {
    TRY_ASSIGN(const auto install, SnapshotInstall::begin_converted(disk, options, what.file, what.converted));
    return complete(*install);
  }
  const std::string file = options.data_dir + "/" + kUnwrappedSnapshotName;
  TRY(unwrap(disk, what, file));
  uint64_t cluster_id = 0;
  {
    TRY_ASSIGN(const auto reader, snapshot::Reader::open(disk, file));
    cluster_id = reader->manifest().cluster_id;
  }
  TRY_ASSIGN(const auto install, SnapshotInstall::begin(disk, options, file, cluster_id));
  TRY_ASSIGN(auto manifest, complete(*install));
  TRY(disk.remove(file));
  return manifest;
}

// Distinguishes the results of restores. Leases are included because they change without a revision, and etcd's
// snapshots have no index here.
Result<Bytes> describe_restored_state(const snapshot::Manifest& from, store::Store& store) {
  Bytes state;
  for (const uint64_t number : {from.cluster_id, from.index, from.content_hash}) append_integer(state, number);
  std::vector<int64_t> numbers = {from.revision, store.meta().revision, store.meta().compacted};
  TRY_ASSIGN(const auto leases, store.load_leases());
  for (const store::LeaseRow& lease : leases) numbers.push_back(lease.id);
  for (const int64_t number : numbers) append_integer(state, static_cast<uint64_t>(number));
  return state;
}

// Its state as that of a cluster that begins now. Durable when it returns; what the log has to hear of that.
Result<std::optional<store::Mark>> begin_anew(store::Store& store, const std::vector<apply::Member>& members,
                                              const Restoring& what, int64_t* revision) {
  store::Meta meta;
  {
    TRY_ASSIGN(const auto txn, store.read());
    TRY_ASSIGN(meta, txn->whole_meta());
  }
  apply::Members all;
  for (const apply::Member& member : members) TRY(all.add(member));
  if (what.jumps()) all.set_recovery_term(kFoundingTerm);
  meta.applied_index = kFoundingIndex;
  meta.applied_term = kFoundingTerm;
  meta.membership = all.serialize();
  meta.alarms.clear();
  const int64_t bump_revision = what.bump_revision.value_or(0);
  if (bump_revision > 0 && bump_revision >= mvcc::kMainMax - meta.revision) {
    return ::fail(Code::kInvalidArgument,
                  "--bump-revision: the revision must stay below " + std::to_string(mvcc::kMainMax));
  }
  meta.revision += bump_revision;
  if (bump_revision > 0) meta.compacted = meta.revision;
  *revision = meta.revision;
  {
    // The writes after the snapshot are lost, and with them the record that they were applied.
    TRY_ASSIGN(once::Table clients, once::Table::load(store));
    meta.content_hash -= clients.hash();
    clients.remove_all_clients();
    meta.content_hash += clients.hash();
    TRY_ASSIGN(auto txn, store.begin());
    TRY(clients.save(*txn));
    TRY(txn->set_meta(meta));
    TRY(txn->commit());
  }
  TRY_ASSIGN(auto mark, store.begin_checkpoint());
  if (mark) {
    TRY_ASSIGN(mark, store.run_checkpoint());
  }
  store.end_checkpoint();
  return mark;
}

// After an error, returns the directory to its earlier state. If that fails too, the marker stays.
Status roll_back_restore(Disk& disk, const Options& options, bool existed, bool was_marked) {
  TRY(remove_partial_restore(disk, options));
  if (was_marked) return {};
  TRY(disk.remove(restore_marker_path(options.data_dir)));
  TRY_ASSIGN(const auto left, disk.list(options.data_dir));
  if (existed || left != std::vector<std::string>{"LOCK"}) return disk.sync_directory(options.data_dir);
  return disk.remove_directory(options.data_dir);
}

Result<RestoredFolder> fill_directory(World& world, const Options& inner, const Founding& founding,
                                      const Restoring& what) {
  Disk& disk = world.disk;
  TRY_ASSIGN(const snapshot::Manifest manifest, install(disk, inner, what));
  constexpr Generation kFirst;
  TRY(disk.rename(store_folder(inner, {manifest.term, manifest.index}), store_folder(inner, kFirst)));
  TRY(disk.sync_directory(inner.data_dir + "/store"));

  RestoredFolder restored{.member_id = founding.identity.member_id, .has_writes = manifest.revision > 1};
  DataFolder folder;
  TRY(write_folder_id(disk, inner.data_dir, world.random.next() | 1));
  TRY_ASSIGN(folder.store, store::Store::open(disk, store_options(inner, kFirst), std::nullopt));
  TRY_ASSIGN(const auto mark, begin_anew(*folder.store, founding.members, what, &restored.revision));
  TRY_ASSIGN(Bytes state, describe_restored_state(manifest, *folder.store));
  if (what.jumps()) state += "jump";  // keeps out members that would lead without the jump, or cannot apply it
  restored.cluster_id = restored_cluster_id(founding.identity.cluster_id, std::move(state));
  folder.contents.identity = {restored.cluster_id, restored.member_id};
  // Before the log exists, so that a repeated restore can recognize it in --wal-dir.
  TRY(write_log_id(disk, inner.data_dir, world.random.next() | 1));
  TRY(create_log(world, inner, folder));
  wal::WalBatch batch = founding_batch();
  if (mark) batch.mark = wal::StoreMark{mark->applied, mark->salt1, mark->salt2, mark->frames, mark->done};
  TRY(folder.wal->append(batch));
  TRY(folder.wal->seal());
  folder = {};
  TRY(disk.sync_directory(inner.data_dir));
  return restored;
}

}  // namespace

Result<RestoredFolder> restore(World& world, const Options& options, const Restoring& what) {
  Disk& disk = world.disk;
  TRY_ASSIGN(const Founding founding, found(options, {}));
  Options inner = options;
  while (inner.data_dir.size() > 1 && inner.data_dir.back() == '/') inner.data_dir.pop_back();
  const std::string& data_dir = inner.data_dir;
  TRY_ASSIGN(const bool existed, disk.exists(data_dir));
  // Checked before locking too, so that a refusal creates nothing.
  TRY(check_restore_target(disk, inner));
  TRY(create_folder(disk, data_dir));
  TRY_ASSIGN(const auto lock, lock_data_folder(disk, data_dir));
  TRY_ASSIGN(const bool was_marked, check_restore_target(disk, inner));
  {
    TRY_ASSIGN(const auto marker, disk.open(restore_marker_path(data_dir), OpenMode::kCreate));
    TRY(marker->sync());
  }
  TRY(disk.sync_directory(data_dir));
  if (was_marked) TRY(remove_partial_restore(disk, inner));

  auto restored = fill_directory(world, inner, founding, what);
  if (!restored) {
    if (const Status undone = roll_back_restore(disk, inner, existed, was_marked); !undone) {
      restored.error().message += "; cleaning up also failed: " + undone.error().message;
    }
    return restored;
  }
  TRY(disk.remove(restore_marker_path(data_dir)));
  TRY(disk.sync_directory(data_dir));
  return restored;
}

}  // namespace member
