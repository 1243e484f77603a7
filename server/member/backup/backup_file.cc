#include "member/backup/backup_file.h"

#include <algorithm>

#include "snapshot/bulk_file.h"

namespace member {
namespace {

constexpr uint64_t kBackupBlockBytes = 512;  // the file is whole blocks and the hash

}  // namespace

Result<std::unique_ptr<BackupFile>> BackupFile::create(Disk& disk, const std::string& path, uint64_t snapshot_bytes) {
  std::unique_ptr<BackupFile> backup(new BackupFile(disk, path, snapshot_bytes));
  TRY_ASSIGN(backup->file_, snapshot::open_bulk_file(disk, path, OpenMode::kCreateNew));
  return backup;
}

Status BackupFile::append(const Bytes& piece) {
  if (piece.empty()) return ::fail(Code::kDataLoss, "the snapshot file was truncated while being read");
  TRY(write(piece));
  if (!is_complete()) return {};
  TRY(write(Bytes((kBackupBlockBytes - written_ % kBackupBlockBytes) % kBackupBlockBytes, '\0')));
  TRY(file_->write(written_, as_bytes(written_hash_.sum())));
  written_ += Sha256::kBytes;
  return file_->sync();
}

Status BackupFile::write(const Bytes& bytes) {
  TRY(file_->write(written_, as_bytes(bytes)));
  written_hash_.add(bytes);
  written_ += bytes.size();
  return {};
}

Result<Bytes> BackupFile::read(uint64_t bytes) {
  Bytes piece(bytes, '\0');
  TRY_ASSIGN(const size_t got, file_->read(read_, std::as_writable_bytes(std::span(piece))));
  if (got != bytes) return ::fail(Code::kDataLoss, path_ + ": the file is shorter than what was written");
  read_ += bytes;
  return piece;
}

Result<bool> BackupFile::verify_next() {
  if (reader_) return verify_rows();
  TRY(verify_sha256());
  return false;
}

Status BackupFile::verify_sha256() {
  if (const uint64_t left = written_ - Sha256::kBytes - read_; left > 0) {
    TRY_ASSIGN(const Bytes piece, read(std::min<uint64_t>(left, kPieceBytes)));
    read_hash_.add(piece);
    return {};
  }
  TRY_ASSIGN(const Bytes stored, read(Sha256::kBytes));
  if (stored != read_hash_.sum()) {
    return ::fail(Code::kDataLoss, path_ + ": SHA-256 mismatch: the file differs from what was written");
  }
  TRY_ASSIGN(reader_, snapshot::Reader::open(disk_, path_, snapshot_bytes_));
  return {};
}

Result<bool> BackupFile::verify_rows() {
  snapshot::Reader::Chunk chunk;
  TRY_ASSIGN(const bool more, reader_->next(chunk));
  for (const snapshot::Row& row : chunk.rows) content_.add(row);
  if (more) return false;
  if (content_.matches(reader_->manifest())) return true;
  return ::fail(Code::kDataLoss, "the rows do not match the content hash: this member's store is corrupt");
}

}  // namespace member
