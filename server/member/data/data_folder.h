// The data folder: who may use it, whose it is, and which store generation is in force.
//
//   <data-dir>/LOCK                     held while the server runs
//   <data-dir>/RESTORING                exists while a snapshot restore is incomplete (restore.h)
//   <data-dir>/FOLDER                   one line: a number drawn when the folder was made, and a checksum
//   <data-dir>/CURRENT                  one line: the generation's folder and a checksum
//   <data-dir>/LOG_ID                   one line: which Raft log belongs to this directory (log_binding.h)
//   <data-dir>/ORIGIN                   one line: the cluster token and peer hosts of the last start (origin.h)
//   <data-dir>/store/<term>-<index>/    one generation of the store
//   <data-dir>/wal/ (or --wal-dir)      the Raft log
//
// Order of creation: store, FOLDER, CURRENT, log, LOG_ID. A directory without a log is initialized only if it provably
// holds no data.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/world.h"
#include "member/data/founding.h"
#include "member/runtime/options.h"
#include "store/store.h"
#include "wal/wal.h"

namespace member {

struct DataFolder {
  std::unique_ptr<FileLock> lock;
  std::unique_ptr<FileLock> log_lock;
  std::unique_ptr<wal::Wal> wal;
  wal::WalContents contents;
  std::shared_ptr<store::Store> store;
  // The others remember it: a member that comes back with another folder has forgotten what it promised, and is not let
  // in. etcd refuses such a start, too ("has already been bootstrapped").
  uint64_t id = 0;
  bool is_new = false;  // the caller bootstraps the store, then calls create_log()
  // A crash came between that and the log's first record (founding.h), which the caller writes now.
  bool lacks_founding = false;
};

std::string wal_folder(const Options& options);

std::string restore_marker_path(const std::string& data_dir);

// kUnavailable: another server uses the folder.
Result<std::unique_ptr<FileLock>> lock_data_folder(Disk& disk, const std::string& data_dir);

// The checks of open_data_folder() that need no lock and write nothing.
Status check_data_folder(Disk& disk, const Options& options);

// Opens what is there and holds log and store against each other. Errors say what to do: kUnavailable (another server
// uses the folder), kDataLoss (damage), kFailedPrecondition (a newer format; log and store do not belong together).
// `before_initializing` runs if the directory is new. If it fails, the directory gets no file but LOCK.
Result<DataFolder> open_data_folder(
    World& world, const Options& options, const std::function<Status()>& before_initializing = [] { return Status(); });

// What FOLDER has. nullopt: there is none (a folder of an earlier version). kDataLoss: damaged.
Result<std::optional<uint64_t>> read_folder_id(Disk& disk, const std::string& data_dir);
Status write_folder_id(Disk& disk, const std::string& data_dir, uint64_t id);

// The last step of making a new folder: from now on it is a member's. Whose, stands in folder.contents.identity, or
// follows from the options when that is empty. The log gets the ID in LOG_ID if a restore has chosen one.
Status create_log(World& world, const Options& options, DataFolder& folder);

// What the log of a new cluster begins with (founding.h).
wal::WalBatch founding_batch();

}  // namespace member
