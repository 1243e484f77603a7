// A backup job: saves a backup, records it in the cluster, and deletes expired ones.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "conclave/age.h"
#include "ctl/backup/job_record.h"
#include "ctl/backup/store.h"
#include "ctl/cli/context.h"

namespace ctl::backup {

// A count or duration of zero is not set.
struct JobOptions {
  std::string name = {};
  std::string origin_label = {};
  std::vector<conclave::AgeRecipient> recipients = {};
  bool plaintext_intended = false;
  std::chrono::seconds expected_interval = {};
  std::int64_t keep = 0;
  std::chrono::seconds keep_for = {};
  std::function<void(const char* action, const StoredBackup&)> report = {};  // "saved" or "deleted"
};

class Job {
 public:
  Job(Context& context, Store& store, JobOptions options)
      : context_(context), store_(store), options_(std::move(options)) {}

  // Throws on failure; Exit::kFailedAfterBackup means that the backup itself was saved.
  void run_once();
  // Prints failures and retries them. Returns when the program is asked to stop.
  void run_every(std::chrono::seconds interval);

 private:
  std::optional<std::chrono::sys_seconds> last_stored();
  void prune(const RecordKey& key, const StoredBackup& newest, const JobRecord& record);
  // Returns nothing, after a warning, if keep_for looks mistaken.
  std::optional<std::vector<StoredBackup>> expired(const StoredBackup& saved, const JobRecord& record);
  void remove(const RecordKey& key, const std::vector<StoredBackup>& backups);

  Context& context_;
  Store& store_;
  const JobOptions options_;
  std::optional<std::chrono::sys_seconds> last_saved_;
};

}  // namespace ctl::backup
