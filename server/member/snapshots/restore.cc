#include "member/snapshots/restore.h"

#include <algorithm>
#include <optional>

#include "apply/members.h"
#include "member/data/data_folder.h"
#include "member/data/founding.h"
#include "member/snapshots/saved_snapshot.h"
#include "member/snapshots/snapshot_install.h"
#include "mvcc/revision.h"
#include "snapshot/reader.h"
#include "store/store.h"

namespace member {
namespace {

constexpr size_t kCopiedBytes = 1 << 20;
constexpr const char* kUnwrappedName = "RESTORING.snap";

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

Result<Generation> complete(SnapshotInstall& install) {
  for (bool more = true; more;) {
    TRY_ASSIGN(more, install.step());
  }
  return install.generation();
}

// The rows and leases, as a generation of the store in the new folder.
Result<Generation> install(Disk& disk, const Options& options, const Restoring& what) {
  if (what.converted) {
    TRY_ASSIGN(const auto install, SnapshotInstall::begin_converted(disk, options, what.file, what.converted));
    return complete(*install);
  }
  const std::string file = options.data_dir + "/" + kUnwrappedName;
  TRY(unwrap(disk, what, file));
  uint64_t cluster_id = 0;
  {
    TRY_ASSIGN(const auto reader, snapshot::Reader::open(disk, file));
    cluster_id = reader->manifest().cluster_id;
  }
  TRY_ASSIGN(const auto install, SnapshotInstall::begin(disk, options, file, cluster_id));
  TRY_ASSIGN(const Generation generation, complete(*install));
  TRY(disk.remove(file));
  return generation;
}

// Its state as that of a cluster that begins now. Durable when it returns; what the log has to hear of that.
Result<std::optional<store::Mark>> begin_anew(store::Store& store, const std::vector<apply::Member>& members,
                                              int64_t bump_revision, int64_t* revision) {
  store::Meta meta;
  {
    TRY_ASSIGN(const auto txn, store.read());
    TRY_ASSIGN(meta, txn->whole_meta());
  }
  apply::Members all;
  for (const apply::Member& member : members) TRY(all.add(member));
  meta.applied_index = kFoundingIndex;
  meta.applied_term = kFoundingTerm;
  meta.membership = all.serialize();
  meta.alarms.clear();
  if (bump_revision > 0 && bump_revision >= mvcc::kMainMax - meta.revision) {
    return ::fail(Code::kInvalidArgument,
                  "--bump-revision: the revision must stay below " + std::to_string(mvcc::kMainMax));
  }
  meta.revision += bump_revision;
  if (bump_revision > 0) meta.compacted = meta.revision;
  *revision = meta.revision;
  {
    TRY_ASSIGN(auto txn, store.begin());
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

// Accepts an empty directory (false) or one with an interrupted restore (true).
Result<bool> check_target(Disk& disk, const std::string& data_dir) {
  TRY_ASSIGN(const bool interrupted, disk.exists(restore_marker_path(data_dir)));
  if (interrupted) return true;
  TRY_ASSIGN(const auto names, disk.list(data_dir));
  for (const std::string& name : names) {
    if (name == "lost+found" || name == "LOCK") continue;
    return ::fail(Code::kFailedPrecondition, "data-dir \"" + data_dir +
                                                 "\" not empty or could not be read: it contains \"" + name +
                                                 "\"; move it away, or choose another --data-dir");
  }
  return false;
}

// Removes only the names that fill_directory() creates.
Status remove_partial_restore(Disk& disk, const std::string& data_dir) {
  TRY_ASSIGN(const auto names, disk.list(data_dir));
  for (const std::string& name : names) {
    if (name == "store" || name == "wal") TRY(disk.remove_directory(data_dir + "/" + name));
    for (const char* file : {kUnwrappedName, "CURRENT", "CURRENT.new", "FOLDER", "FOLDER.new"}) {
      if (name == file) TRY(disk.remove(data_dir + "/" + name));
    }
  }
  return disk.sync_directory(data_dir);
}

// After an error, returns the directory to its earlier state. If that fails too, the marker stays.
Status roll_back_restore(Disk& disk, const std::string& data_dir, bool existed, bool was_marked) {
  TRY(remove_partial_restore(disk, data_dir));
  if (was_marked) return {};
  TRY(disk.remove(restore_marker_path(data_dir)));
  return existed ? disk.sync_directory(data_dir) : disk.remove_directory(data_dir);
}

Result<RestoredFolder> fill_directory(World& world, const Options& inner, const Founding& founding,
                                      const Restoring& what) {
  Disk& disk = world.disk;
  TRY_ASSIGN(const Generation generation, install(disk, inner, what));
  constexpr Generation kFirst;
  TRY(disk.rename(store_folder(inner, generation), store_folder(inner, kFirst)));
  TRY(disk.sync_directory(inner.data_dir + "/store"));

  RestoredFolder restored{founding.identity.cluster_id, founding.identity.member_id, 0};
  DataFolder folder;
  folder.contents.identity = founding.identity;
  TRY(write_folder_id(disk, inner.data_dir, world.random.next() | 1));
  TRY_ASSIGN(folder.store, store::Store::open(disk, store_options(inner, kFirst), std::nullopt));
  TRY_ASSIGN(const auto mark, begin_anew(*folder.store, founding.members, what.bump_revision, &restored.revision));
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
  inner.wal_dir.clear();
  const std::string& data_dir = inner.data_dir;
  TRY_ASSIGN(const bool existed, disk.exists(data_dir));
  TRY(create_folder(disk, data_dir));
  // Checked before locking too, so that an unrelated directory gets no LOCK file.
  if (const auto usable = check_target(disk, data_dir); !usable) return ::fail(usable.error());
  TRY_ASSIGN(const auto lock, lock_data_folder(disk, data_dir));
  TRY_ASSIGN(const bool was_marked, check_target(disk, data_dir));
  {
    TRY_ASSIGN(const auto marker, disk.open(restore_marker_path(data_dir), OpenMode::kCreate));
    TRY(marker->sync());
  }
  TRY(disk.sync_directory(data_dir));
  if (was_marked) TRY(remove_partial_restore(disk, data_dir));

  auto restored = fill_directory(world, inner, founding, what);
  if (!restored) {
    if (const Status undone = roll_back_restore(disk, data_dir, existed, was_marked); !undone) {
      restored.error().message += "; cleaning up also failed: " + undone.error().message;
    }
    return restored;
  }
  TRY(disk.remove(restore_marker_path(data_dir)));
  TRY(disk.sync_directory(data_dir));
  return restored;
}

}  // namespace member
