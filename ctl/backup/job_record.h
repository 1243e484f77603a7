// What a backup job stores in the cluster, under __backups/JOB (docs/internals/format-backups.md).
//
// The record shares the fate of the data. A cluster that has lost the writes in a backup has also lost that backup's
// ID, and retention deletes only backups whose IDs it finds here.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "conclave/client.h"

namespace ctl::backup {

struct JobRecord {
  std::int64_t last_success = 0;  // Unix time; 0: none yet
  std::int64_t interval_seconds = 86400;
  std::int64_t keys = 0;                  // the cluster's key count at the last update
  std::vector<std::string> started = {};  // IDs of backups that are running or have failed
  std::vector<std::string> saved = {};    // IDs of backups that retention may delete

  bool has_saved(const std::string& id) const;
  void start(const std::string& id);
  // Changes nothing if the record has lost `id` since start().
  void finish(const std::string& id, std::chrono::sys_seconds time);
};

// These throw if the cluster fails or the key holds something else. `client` must have no key prefix.
JobRecord read_record(const conclave::Client& client, const std::string& job);
// Returns the stored record. If most keys were deleted since the last update, it first forgets all IDs.
JobRecord update_record(const conclave::Client& client, const std::string& job,
                        const std::function<void(JobRecord&)>& change);

}  // namespace ctl::backup
