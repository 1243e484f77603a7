// Ties a Raft log to one data directory: <data-dir>/LOG_ID holds the log's salt. Member and cluster IDs cannot do this,
// because every directory that is initialized with the same flags gets the same ones.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/disk.h"
#include "member/runtime/options.h"

namespace member {

// Empty if the log does not exist yet, or if only releases up to 0.2.0 have opened the directory.
Result<std::optional<uint64_t>> read_log_id(Disk& disk, const std::string& data_dir);
Status write_log_id(Disk& disk, const std::string& data_dir, uint64_t salt);

// Records the existing log as the directory's, unless one is recorded. The caller has validated it against the store.
Status bind_log(Disk& disk, const Options& options);

// Fails if the log belongs to another data directory, or is missing although the directory has had one. Only reads.
Status check_log_binding(Disk& disk, const Options& options);

// Keeps a copy of the data directory from using the same --wal-dir at the same time. Null without that flag.
Result<std::unique_ptr<FileLock>> lock_log_directory(Disk& disk, const Options& options);

tl::unexpected<Error> missing_log(const Options& options);
tl::unexpected<Error> foreign_log(const Options& options);

}  // namespace member
