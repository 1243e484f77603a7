// Presents an etcd database (3.4 to 3.7) as a Conclave snapshot: key history, leases, users and roles.
// Members and alarms belong to the old cluster and are left out.
//
// open() validates the whole file, so a caller that writes only afterwards writes nothing for a corrupt one.
// Errors name the file: kDataLoss (corrupt or truncated), kFailedPrecondition (beyond a limit), or the disk's.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "etcd_snapshot/bolt.h"
#include "etcd_snapshot/records.h"
#include "snapshot/reader.h"

namespace etcd_snapshot {

struct Input {
  std::string path;  // for messages
  std::unique_ptr<File> file;
  uint64_t size = 0;         // without the SHA-256 trailer
  bool is_verified = false;  // by that trailer
  // The memory for finding each key's latest change. More keys than fit take additional passes over the file.
  uint64_t index_bytes_max = uint64_t{192} << 20;
  int64_t lease_keys_max = mvcc::kSubMax;  // a revocation deletes all keys of the lease in one revision
};

struct Summary {
  uint32_t hash = 0;  // as `etcdutl snapshot status` computes it
  uint64_t keys = 0;  // live at the current revision
  uint64_t leases = 0;
  uint64_t bytes = 0;
  std::string storage_version;  // etcd records it from 3.6 on
  std::vector<std::string> warnings;
};

class Converter final : public snapshot::Source {
 public:
  static Result<std::unique_ptr<Converter>> open(Input input);

  const Summary& summary() const { return summary_; }
  const snapshot::Manifest& manifest() const override { return manifest_; }
  Result<bool> next(Chunk& chunk) override;  // one lease or one row at a time

 private:
  // The entries of one bucket, read again after the survey. Fails at the end if they are no longer the same.
  struct Pass {
    BoltCursor cursor;
    uint32_t expected_crc = 0;
    uint32_t crc = 0;
    Result<bool> next();
  };

  explicit Converter(Input input) : input_(std::move(input)) {}
  Status survey();
  Status survey_entry(std::string_view bucket, std::string_view key, std::string_view value);
  Status survey_row(std::string_view key, std::string_view value);
  Status survey_meta(std::string_view key, std::string_view value);
  Status survey_alarm(std::string_view key);
  Status check_history();
  Status hash_live_keys(uint32_t rows_crc);
  Status count_lease_key(int64_t lease);
  Status hash_partition(Pass& rows, uint64_t partition, uint64_t partitions);
  Result<Pass> begin_pass(std::string_view bucket, uint32_t expected_crc) const;
  Result<bool> next_entry(Chunk& chunk);

  Input input_;
  BoltMeta meta_;
  Summary summary_;
  snapshot::Manifest manifest_{.index = 1, .term = 1};
  AuthCollector auth_;
  mvccpb::KeyValue storage_;

  mvcc::Revision last_{.main = 1, .sub = -1};
  int64_t last_incomplete_ = -1;  // the latest revision that lacks changes
  uint64_t index_bytes_ = 0;      // needed if every row had its own key
  bool has_corrupt_alarm_ = false;
  bool has_nospace_alarm_ = false;
  std::vector<int64_t> lease_ids_;   // sorted
  std::vector<int64_t> lease_keys_;  // live keys of each of those leases
  std::vector<int64_t> orphans_;     // sorted IDs of the rows of live keys whose lease does not exist

  std::optional<Pass> leases_;  // for next(); empty when finished
  std::optional<Pass> rows_;
};

}  // namespace etcd_snapshot
