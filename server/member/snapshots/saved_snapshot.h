// The file that a client saved (rpc/services/snapshot.h): a snapshot, zeros up to a whole block, and the SHA-256 of all
// that. One out of a member's snap folder is the snapshot alone.
//
// Errors: kDataLoss (damaged, cut off, or none of ours), kNotFound, the disk's; each names the file.
#pragma once

#include <cstdint>
#include <string>

#include "base/disk.h"

namespace member {

enum class SavedHash : uint8_t { kNeeded, kIfThere, kIgnored };

// Looks at its end and, where that is wanted, at the SHA-256 of all of it. How many of its bytes are the snapshot.
Result<uint64_t> check_saved(Disk& disk, const std::string& path, SavedHash hash);

// Compares the SHA-256 of the first `size` bytes with the trailer that follows them.
Status check_sha256(File& file, uint64_t size, const std::string& path);
tl::unexpected<Error> no_sha256_trailer(const std::string& path);

struct SnapshotStatus {
  uint32_t hash = 0;  // CRC-32C of the snapshot, without its trailer
  int64_t revision = 0;
  uint64_t keys = 0;         // that are there at this revision
  uint64_t bytes = 0;        // of the snapshot
  std::string version = {};  // the storage version of an etcd snapshot
};

// Reads it twice and believes its checksums only. Takes memory for each key.
Result<SnapshotStatus> read_saved_status(Disk& disk, const std::string& path);

}  // namespace member
