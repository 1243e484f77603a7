// What a backup job stores in the cluster, under __backups/JOB (docs/internals/format-backups.md).
//
// The record shares the fate of the data. A cluster that has lost the writes in a backup has also lost that backup's
// ID, and retention deletes only backups whose IDs it finds here.
#pragma once

#include <cstdint>
#include <functional>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/client.h"
#include "ctl/backup/store.h"

namespace ctl::backup {

struct JobRecord {
  std::int64_t last_success = 0;  // Unix time; 0: none yet
  std::int64_t interval_seconds = 86400;
  std::int64_t keys = 0;                  // count_durable_keys() at the last backup
  std::string recipients = "-";           // a digest of the last backup's public keys
  std::string id = Name::new_id();        // tells this job from one of the same name in another installation
  std::int64_t retention_failures = 0;    // in consecutive runs
  std::vector<std::string> started = {};  // IDs of backups that are running or have failed
  std::vector<std::string> saved = {};    // entry() of the backups that retention may delete

  // It includes the size, so that a truncated file does not take the place of a good backup.
  static std::string entry(const StoredBackup& backup) { return backup.name.id + ":" + std::to_string(backup.bytes); }
  bool has_saved(const StoredBackup& backup) const;
  // If most keys are gone, it forgets all backups and prints a warning.
  void set_keys(std::int64_t count);
  void start(const std::string& backup_id);
  // Changes nothing if the record has lost the backup's ID since start().
  void finish(const StoredBackup& backup, const std::string& recipients_digest);
};

bool is_job_record(const conclave::KeyValue& kv);

// Reads and writes one job's record. Its calls throw if the cluster fails or the key holds something else.
class RecordKey {
 public:
  RecordKey(conclave::ClientOptions options, const std::string& job, std::stop_token stop);

  const conclave::Client& client() const { return client_; }
  JobRecord read() const;
  JobRecord update(const std::function<void(JobRecord&)>& change) const;  // returns the stored record

 private:
  const conclave::Client client_;
  const std::string key_;
  const conclave::CallOptions call_;
};

}  // namespace ctl::backup
