#include "member/data/data_folder.h"

#include <algorithm>

#include "base/advice.h"
#include "base/log.h"
#include "base/text.h"
#include "member/data/founding.h"
#include "member/data/generation.h"
#include "member/data/log_binding.h"
#include "member/data/origin.h"
#include "raft/message.h"

namespace member {
namespace {

constexpr Generation kFirstGeneration;

Status only_generation_hint(Disk& disk, const std::string& data_dir) {
  std::string names;
  if (auto listed = disk.list(data_dir + "/store")) {
    for (const std::string& name : *listed)
      names += " \"" + current_line(name).substr(0, current_line(name).size() - 1) + "\"";
  }
  return ::fail(
      Code::kDataLoss,
      data_dir + "/CURRENT: missing, but there is a Raft log. Restore the file; its one line would be one of:" + names);
}

// The applied index alone does not show this: a restore resets it.
Result<bool> holds_data(store::Store& store) {
  const store::Meta& meta = store.meta();
  TRY_ASSIGN(const auto leases, store.load_leases());
  return meta.applied_index > kFoundingIndex || meta.revision > 1 || !meta.auth.view().empty() || !leases.empty();
}

// For a directory without a log. The empty store of an interrupted initialization is reused, so nothing is removed.
Status make_store(World& world, const Options& options, const std::function<Status()>& before_initializing,
                  DataFolder& folder) {
  const store::Options first = store_options(options, kFirstGeneration);
  TRY_ASSIGN(const bool there, world.disk.exists(first.directory));
  if (there) {
    TRY_ASSIGN(folder.store, store::Store::open(world.disk, first, std::nullopt));
    TRY_ASSIGN(const bool used, holds_data(*folder.store));
    if (used) return missing_log(options);
  }
  TRY(before_initializing());
  if (there) {
    TRY_ASSIGN(const auto txn, folder.store->begin());
    TRY(txn->set_meta({}));
    TRY(txn->commit());
    // The interrupted process may not have synced these names.
    TRY(world.disk.sync_directory(first.directory));
    TRY(world.disk.sync_directory(options.data_dir + "/store"));
  } else {
    TRY(create_folder(world.disk, first.directory));
    TRY_ASSIGN(folder.store, store::Store::open(world.disk, first, std::nullopt));
  }
  folder.id = world.random.next() | 1;
  folder.is_new = true;
  return write_folder_id(world.disk, options.data_dir, folder.id);
}

// Releases up to 0.2.0 restored without LOG_ID, and always created the log inside the data directory.
Status check_earlier_restore(Disk& disk, const Options& options, store::Store& store) {
  if (options.wal_dir.empty() || store.meta().applied_index != kFoundingIndex) return {};
  TRY_ASSIGN(const bool restored, holds_data(store));
  TRY_ASSIGN(const auto created, wal::Wal::read_salt(disk, options.data_dir + "/wal"));
  TRY_ASSIGN(const auto opened, wal::Wal::read_salt(disk, options.wal_dir));
  if (restored && created && created != opened) return foreign_log(options);
  return {};
}

// Of a folder of an earlier version, or one whose file was lost, the store may know it.
Status find_folder_id(World& world, const Options& options, DataFolder& folder) {
  TRY_ASSIGN(const auto found, read_folder_id(world.disk, options.data_dir));
  if (found) {
    folder.id = *found;
    return {};
  }
  TRY_ASSIGN(const auto members, apply::Members::parse(folder.store->meta().membership));
  for (const apply::Member& member : members.list()) {
    if (member.id == folder.contents.identity.member_id) folder.id = member.folder_id;
  }
  if (folder.id == 0) folder.id = world.random.next() | 1;
  return write_folder_id(world.disk, options.data_dir, folder.id);
}

bool is_without_founding(const DataFolder& folder) {
  return folder.contents.last_index() == 0 && !folder.contents.snapshot &&
         folder.store->meta().applied_index == kFoundingIndex;
}

// What the Raft core counts on (raft/message.h).
Status check_limits(const Options& options, const wal::WalContents& contents) {
  const uint64_t last_term = contents.entries.empty() ? contents.base_term : contents.entries.back().term;
  const uint64_t term = std::max(contents.hard_state.term, last_term);
  const uint64_t index = std::max(contents.hard_state.commit, contents.last_index());
  if (term <= raft::kTermMax && index <= raft::kIndexMax) return {};
  const bool of_term = term > raft::kTermMax;
  return ::fail(Code::kDataLoss, wal_folder(options) + ": the Raft log has reached " + (of_term ? "term " : "index ") +
                                     std::to_string(of_term ? term : index) +
                                     ", which is implausibly high: another program has sent messages to the peer port, "
                                     "or the log is corrupt. " CONCLAVE_RECOVERY_ADVICE);
}

Status check_together(const Options& options, const DataFolder& folder) {
  const uint64_t applied = folder.store->meta().applied_index;
  if (applied > folder.contents.last_index()) {
    return ::fail(Code::kDataLoss, wal_folder(options) + ": the Raft log ends at index " +
                                       std::to_string(folder.contents.last_index()) + ", but the store in " +
                                       options.data_dir + " has applied index " + std::to_string(applied) +
                                       ": the log is truncated. " CONCLAVE_RECOVERY_ADVICE);
  }
  if (applied < folder.contents.base_index) {
    return ::fail(Code::kDataLoss, options.data_dir + ": the store has applied index " + std::to_string(applied) +
                                       ", but the Raft log begins after index " +
                                       std::to_string(folder.contents.base_index) +
                                       ": the store is older than its log. " CONCLAVE_RECOVERY_ADVICE);
  }
  return {};
}

}  // namespace

std::string wal_folder(const Options& options) {
  return options.wal_dir.empty() ? options.data_dir + "/wal" : options.wal_dir;
}

std::string restore_marker_path(const std::string& data_dir) { return data_dir + "/RESTORING"; }

Result<std::unique_ptr<FileLock>> lock_data_folder(Disk& disk, const std::string& data_dir) {
  auto lock = disk.lock(data_dir + "/LOCK");
  if (lock || lock.error().code != Code::kUnavailable) return lock;
  return ::fail(
      Code::kUnavailable,
      data_dir +
          ": another conclave server is using this data directory. Stop it, or give this one another --data-dir");
}

Status write_folder_id(Disk& disk, const std::string& data_dir, uint64_t id) {
  return write_line(disk, data_dir + "/FOLDER", current_line(hex_text(id)));
}

Result<std::optional<uint64_t>> read_folder_id(Disk& disk, const std::string& data_dir) {
  return read_number(disk, data_dir + "/FOLDER", "Remove the file; the store has a copy of its contents");
}

Status check_data_folder(Disk& disk, const Options& options) {
  TRY_ASSIGN(const bool restoring, disk.exists(restore_marker_path(options.data_dir)));
  if (restoring) {
    return ::fail(
        Code::kFailedPrecondition,
        options.data_dir +
            ": a snapshot restore into this data directory was interrupted; run `conclave snapshot restore` again");
  }
  TRY(check_log_binding(disk, options));
  return check_origin(disk, options);
}

Result<DataFolder> open_data_folder(World& world, const Options& options,
                                    const std::function<Status()>& before_initializing) {
  DataFolder folder;
  TRY(create_folder(world.disk, options.data_dir));
  TRY_ASSIGN(folder.lock, lock_data_folder(world.disk, options.data_dir));
  TRY(check_data_folder(world.disk, options));
  TRY_ASSIGN(const bool has_log, wal::Wal::exists(world.disk, wal_folder(options)));
  if (!has_log) {
    TRY(make_store(world, options, before_initializing, folder));
    return folder;
  }
  TRY_ASSIGN(folder.log_lock, lock_log_directory(world.disk, options));
  TRY_ASSIGN(auto opened,
             wal::Wal::open(world.disk, {.folder = wal_folder(options), .segment_bytes = options.log_segment_bytes}));
  folder.wal = std::move(opened.wal);
  folder.contents = std::move(opened.contents);
  for (const std::string& note : folder.contents.notes) log_warn(note);
  TRY(check_limits(options, folder.contents));
  TRY_ASSIGN(const auto generation, read_current(world.disk, options.data_dir));
  if (!generation) TRY(only_generation_hint(world.disk, options.data_dir));
  const bool is_fresh = log_lacks_generation(folder.contents, *generation);
  std::optional<store::Mark> mark;
  if (const auto& logged = folder.contents.mark; logged && !is_fresh) {
    mark = store::Mark{logged->applied, logged->salt1, logged->salt2, logged->frames, logged->done};
  }
  TRY_ASSIGN(folder.store, store::Store::open(world.disk, store_options(options, *generation), mark));
  TRY(check_earlier_restore(world.disk, options, *folder.store));
  if (is_fresh) {
    // Its name may be known to the system's cache only; once the log is emptied there is no way back.
    TRY(world.disk.sync_directory(options.data_dir));
    TRY(log_generation(*folder.wal, folder.contents, *generation, folder.store->meta(), options.data_dir));
  }
  TRY(find_folder_id(world, options, folder));
  folder.lacks_founding = is_without_founding(folder);
  if (!folder.lacks_founding) TRY(check_together(options, folder));
  // A restore may have been killed before it synced the removal of its marker, which must not reappear.
  if (folder.contents.last_index() == kFoundingIndex) TRY(world.disk.sync_directory(options.data_dir));
  TRY(remove_leftovers(world.disk, options, *generation));
  return folder;
}

Status create_log(World& world, const Options& options, DataFolder& folder) {
  const bool is_told = folder.contents.identity != wal::Identity();
  const wal::Identity identity = is_told ? folder.contents.identity : identity_of(options);
  TRY(write_current(world.disk, options.data_dir, kFirstGeneration));
  TRY(create_folder(world.disk, wal_folder(options)));
  TRY_ASSIGN(folder.log_lock, lock_log_directory(world.disk, options));
  TRY_ASSIGN(const auto chosen, read_log_id(world.disk, options.data_dir));
  TRY_ASSIGN(folder.wal,
             wal::Wal::create(world.disk, {.folder = wal_folder(options), .segment_bytes = options.log_segment_bytes},
                              identity, chosen.value_or(world.random.next())));
  folder.contents = {};
  folder.contents.identity = identity;
  return {};
}

wal::WalBatch founding_batch() {
  return {.hard_state = HardState{.term = kFoundingTerm, .vote = raft::kNobody, .commit = kFoundingIndex},
          .snapshot = wal::SnapshotRecord{.index = kFoundingIndex, .term = kFoundingTerm, .data = {}}};
}

}  // namespace member
