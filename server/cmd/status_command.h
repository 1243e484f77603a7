// `conclave snapshot status FILE`: what is in a saved snapshot, in the forms of `etcdutl snapshot status`.
#pragma once

#include "base/disk.h"
#include "member/snapshots/saved_snapshot.h"

inline constexpr const char* kStatusUsage =
    "usage: conclave snapshot status FILE [-w simple|table|json|fields]\n\n"
    "Verifies a Conclave or etcd snapshot, from `etcdctl snapshot save` or from a data directory, and prints its\n"
    "hash, revision, number of live keys and size in the formats of `etcdutl snapshot status`.\n"
    "Exits with status 1 if the file is corrupt or truncated.\n"
    "The hash identifies the file; it is not comparable across members.\n"
    "The storage version is shown only for snapshots of etcd 3.6 and later.\n";

using StatusWriter = std::string (*)(const member::SnapshotStatus& status);
StatusWriter find_status_writer(std::string_view format);  // null: no such format

// All arguments, the program's name, "snapshot" and "status" included. The exit code.
int status_command(Disk& disk, int argc, const char* const* argv);
