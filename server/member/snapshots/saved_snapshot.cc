#include "member/snapshots/saved_snapshot.h"

#include <algorithm>
#include <optional>
#include <unordered_set>

#include "member/snapshots/sha256.h"
#include "snapshot/reader.h"

namespace member {
namespace {

constexpr uint64_t kBlockBytes = 512;  // a saved snapshot is whole blocks and the hash
constexpr uint64_t kHashBytes = Sha256::kBytes;
constexpr size_t kPieceBytes = 1 << 20;

Result<Bytes> read_piece(File& file, uint64_t offset, size_t bytes, const std::string& path) {
  Bytes piece(bytes, '\0');
  TRY_ASSIGN(const size_t got, file.read(offset, std::as_writable_bytes(std::span(piece))));
  if (got != bytes) return ::fail(Code::kDataLoss, path + ": file was truncated while being read");
  return piece;
}

// Where the snapshot ends and its padding begins.
std::optional<uint64_t> end_of_snapshot(const Bytes& tail, uint64_t tail_offset) {
  const BytesView bytes = as_bytes(tail);
  for (size_t at = 0; at + snapshot::kTrailerBytes <= bytes.size(); ++at) {
    const uint64_t end = tail_offset + at + snapshot::kTrailerBytes;
    const auto trailer = snapshot::decode_trailer(bytes.subspan(at, snapshot::kTrailerBytes));
    if (trailer && trailer->file_bytes == end) return end;
  }
  return std::nullopt;
}

// Why a file that begins with `head` has no snapshot trailer.
std::string explain_missing_trailer(std::string_view head) {
  struct Container {
    size_t offset;
    std::string_view magic;
    const char* advice;
  };
  static constexpr Container kContainers[] = {
      {0, "\x1f\x8b", "is compressed with gzip; decompress it with gunzip"},
      {0, "\x28\xb5\x2f\xfd", "is compressed with zstd; decompress it with unzstd"},
      {0, "\xfd\x37zXZ", "is compressed with xz; decompress it with unxz"},
      {0, "BZh", "is compressed with bzip2; decompress it with bunzip2"},
      {0, "\x04\x22\x4d\x18", "is compressed with lz4; decompress it with unlz4"},
      {0, "PK\x03\x04", "is a compressed zip archive; extract the snapshot with unzip"},
      {0, "age-encryption.org/", "is encrypted; decrypt it with conclavectl backup fetch or age --decrypt"},
      {257, "ustar", "is a tar archive; extract the snapshot with tar -x"}};
  for (const auto& [offset, magic, advice] : kContainers) {
    if (head.size() > offset && head.substr(offset).starts_with(magic)) return std::string("the file ") + advice;
  }
  return "no Conclave snapshot trailer: the file is truncated, corrupt, or not a snapshot";
}

}  // namespace

Status check_sha256(File& file, uint64_t size, const std::string& path) {
  Sha256 hash;
  for (uint64_t offset = 0; offset < size;) {
    TRY_ASSIGN(const Bytes piece, read_piece(file, offset, std::min<uint64_t>(kPieceBytes, size - offset), path));
    hash.add(piece);
    offset += piece.size();
  }
  TRY_ASSIGN(const Bytes told, read_piece(file, size, kHashBytes, path));
  if (told != hash.sum()) return ::fail(Code::kDataLoss, path + ": SHA-256 mismatch: the file is corrupt");
  return {};
}

tl::unexpected<Error> no_sha256_trailer(const std::string& path) {
  return ::fail(Code::kDataLoss, path +
                                     ": no SHA-256 trailer: the file is truncated, or was copied from a data "
                                     "directory (then restore it with --skip-hash-check)");
}

Result<uint64_t> check_saved(Disk& disk, const std::string& path, SavedHash hash) {
  TRY_ASSIGN(const auto file, disk.open(path, OpenMode::kRead));
  TRY_ASSIGN(const uint64_t size, file->size());
  const uint64_t tail_bytes = std::min<uint64_t>(size, snapshot::kTrailerBytes + kBlockBytes + kHashBytes);
  TRY_ASSIGN(const Bytes tail, read_piece(*file, size - tail_bytes, tail_bytes, path));
  const auto end = end_of_snapshot(tail, size - tail_bytes);
  if (!end) {
    TRY_ASSIGN(const Bytes head, read_piece(*file, 0, std::min(size, kBlockBytes), path));
    return ::fail(Code::kDataLoss, path + ": " + explain_missing_trailer(head));
  }
  const bool alone = *end == size;
  if (hash == SavedHash::kIgnored || (alone && hash == SavedHash::kIfThere)) return *end;
  const uint64_t hashed_bytes = (*end + kBlockBytes - 1) / kBlockBytes * kBlockBytes;
  if (size != hashed_bytes + kHashBytes) return no_sha256_trailer(path);
  TRY(check_sha256(*file, hashed_bytes, path));
  return *end;
}

Result<SnapshotStatus> read_saved_status(Disk& disk, const std::string& path) {
  TRY_ASSIGN(const uint64_t bytes, check_saved(disk, path, SavedHash::kIfThere));
  TRY_ASSIGN(const auto reader, snapshot::Reader::open(disk, path, bytes));
  std::unordered_set<std::string> keys;
  snapshot::Reader::Chunk chunk;
  for (bool more = true; more;) {
    TRY_ASSIGN(more, reader->next(chunk));
    for (const snapshot::Row& row : chunk.rows) {
      if (row.version == 0) {  // a tombstone
        keys.erase(std::string(row.key));
      } else {
        keys.emplace(row.key);
      }
    }
  }
  return SnapshotStatus{
      .hash = reader->crc(), .revision = reader->manifest().revision, .keys = keys.size(), .bytes = bytes};
}

}  // namespace member
