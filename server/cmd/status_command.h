// `conclave snapshot status FILE`: what is in a saved snapshot, in the forms of `etcdutl snapshot status`.
#pragma once

#include "base/disk.h"
#include "member/snapshots/saved_snapshot.h"

inline constexpr const char* kStatusUsage =
    "usage: conclave snapshot status FILE [-w simple|table|json|fields]\n"
    "\n"
    "Reads a snapshot that `etcdctl snapshot save` got from a conclave server, or one of a data folder, and tells its\n"
    "hash, revision, number of keys (those alive) and size, in the forms of `etcdutl snapshot status`.\n"
    "Exit code 1: it is damaged or cut off.\n"
    "The hash is the file's own: no other member's, and not comparable with etcd's. There is no storage version in\n"
    "the file; where etcd has it, nothing stands.\n";

using StatusWriter = std::string (*)(const member::SnapshotStatus& status);
StatusWriter find_status_writer(std::string_view format);  // null: no such format

// All arguments, the program's name, "snapshot" and "status" included. The exit code.
int status_command(Disk& disk, int argc, const char* const* argv);
