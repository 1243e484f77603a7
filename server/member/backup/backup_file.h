// Writes a snapshot as the file that `snapshot save` produces, then reads it back. Each call does bounded work.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/disk.h"
#include "member/snapshots/live_hash.h"
#include "member/snapshots/sha256.h"
#include "snapshot/reader.h"

namespace member {

class BackupFile {
 public:
  static constexpr uint32_t kPieceBytes = 256 << 10;

  static Result<std::unique_ptr<BackupFile>> create(Disk& disk, const std::string& path, uint64_t snapshot_bytes);

  uint64_t written() const { return written_; }
  bool is_complete() const { return written_ >= snapshot_bytes_; }
  // After the last piece, also writes the padding and the SHA-256, and syncs.
  Status append(const Bytes& piece);
  // Makes the checks of a restore: SHA-256, checksums, and the rows against the content hash. True: all have passed.
  Result<bool> verify_next();
  int64_t revision() const { return reader_->manifest().revision; }  // once verified

 private:
  BackupFile(Disk& disk, std::string path, uint64_t snapshot_bytes)
      : disk_(disk), path_(std::move(path)), snapshot_bytes_(snapshot_bytes) {}
  Status write(const Bytes& bytes);
  Result<Bytes> read(uint64_t bytes);
  Status verify_sha256();
  Result<bool> verify_rows();

  Disk& disk_;
  const std::string path_;
  const uint64_t snapshot_bytes_;
  std::unique_ptr<File> file_;
  uint64_t written_ = 0;
  uint64_t read_ = 0;
  Sha256 written_hash_;
  Sha256 read_hash_;
  std::unique_ptr<snapshot::Reader> reader_;
  LiveHash content_;
};

}  // namespace member
