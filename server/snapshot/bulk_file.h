// Large files that are written and read in order: snapshots, backups and the backlog.
#pragma once

#include <memory>
#include <string>

#include "base/disk.h"

namespace snapshot {

// Like Disk::open(), but the file is written back as it grows, because one large sync would delay the Raft log's syncs.
// What has been written or read also leaves the page cache, where it would displace the store. Each pass over
// the file therefore reads the disk.
// Durability still needs sync().
Result<std::unique_ptr<File>> open_bulk_file(Disk& disk, const std::string& path, OpenMode mode);

}  // namespace snapshot
