// Runs of consecutive log entries in a temporary file. The file is unlinked at once and never synced, so its space is
// released even after a crash. Each run is encoded as an append message; its position and checksum stay in memory.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "base/disk.h"
#include "raft/log.h"

namespace member {

class BacklogFile {
 public:
  static Result<BacklogFile> create(Disk& disk, const std::string& data_dir);

  // kResourceExhausted: the file would be larger than the space that remains free for the member's own data.
  Status append(const raft::Log& run);
  // Returns the run that contains `index`. kDataLoss: the file is corrupt.
  Result<raft::Log> read(uint64_t index) const;
  uint64_t bytes() const { return bytes_; }

 private:
  struct Extent {
    uint64_t offset = 0;
    uint64_t bytes = 0;
    uint32_t crc = 0;
  };
  BacklogFile(Disk& disk, std::string data_dir, std::unique_ptr<File> file);

  Disk* disk_;
  std::string data_dir_;
  std::unique_ptr<File> file_;
  std::map<uint64_t, Extent> runs_;  // by last index
  uint64_t bytes_ = 0;
};

}  // namespace member
