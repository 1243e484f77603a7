// Makes the data folder of a new cluster's member from a snapshot that a client saved (rpc/services/snapshot.h), or
// from a file out of another member's snap folder. Every member of the new cluster is made of the same file with the
// same options.
//
// The data directory is filled in place, so it can be a mount point or a symlink, or have a read-only parent. A marker
// file exists until the contents are durable: a server refuses a marked directory, and another restore starts over in
// it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/world.h"
#include "member/runtime/options.h"
#include "snapshot/reader.h"

namespace member {

struct Restoring {
  std::string file;
  bool check_hash = true;  // the SHA-256 at the end; a file from a data folder has none
  // Added to the revision. The history up to there is compacted, so clients that know later revisions of the old
  // cluster reload. 0: neither happens. Unset: the first leader skips the old cluster's revisions
  // (member/data/revision_jump.h), unless the snapshot is converted.
  std::optional<int64_t> bump_revision = std::nullopt;
  // If set, the validated contents of `file`, which is in another format.
  std::shared_ptr<snapshot::Source> converted = nullptr;

  bool jumps() const { return !bump_revision && !converted; }
};

struct RestoredFolder {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;
  int64_t revision = 0;
  bool has_writes = false;  // a key was written at some time before the snapshot
};

// Errors: kFailedPrecondition (the folder is not empty), kDataLoss (the file is damaged, cut off, or none of ours),
// kInvalidArgument (the options name no such member), kUnavailable (the directory is locked), the disk's.
Result<RestoredFolder> restore(World& world, const Options& options, const Restoring& what);

}  // namespace member
