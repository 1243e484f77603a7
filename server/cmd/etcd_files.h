// Recognizes etcd's snapshot files and data directories. Nothing here writes to them.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/disk.h"
#include "config/options.h"
#include "etcd_snapshot/converter.h"
#include "member/snapshots/saved_snapshot.h"

// Validates all of an etcd snapshot. Null if the file is not in etcd's format.
Result<std::unique_ptr<etcd_snapshot::Converter>> open_etcd_snapshot(Disk& disk, const std::string& path,
                                                                     member::SavedHash hash);

// Fails if the data or log directory is etcd's, and names the command that migrates it. Only warns if the directory
// also has Conclave's data.
Status refuse_etcd_directory(const config::Options& options, std::vector<std::string>& warnings);
