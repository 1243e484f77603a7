// Writes a snapshot's file from its beginning to its end: the manifest, all leases, all rows. Memory: one chunk and a
// row. Whoever uses it gives the file a temporary name and renames it when finish() has returned.
//
// Errors are the disk's; after one the writer is of no use any more (the file is to be removed). One thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/disk.h"
#include "snapshot/format.h"

namespace snapshot {

// Computes how many bytes a Writer will produce for a sequence of rows.
class RowSizes {
 public:
  void add(uint64_t key_and_value_bytes) {
    chunk_ = (chunk_ == 0 ? kChunkHeaderBytes : chunk_) + kRowHeaderBytes + key_and_value_bytes;
    if (chunk_ >= kChunkBytes) flushed_ += std::exchange(chunk_, 0);
  }
  uint64_t bytes() const { return flushed_ + chunk_; }

 private:
  uint64_t flushed_ = 0;
  uint64_t chunk_ = 0;
};

class Writer {
 public:
  // Replaces what is at `path`.
  static Result<std::unique_ptr<Writer>> create(Disk& disk, const std::string& path, const Manifest& manifest);
  // Passes the same bytes to `output` instead of a file.
  using Output = std::function<Status(BytesView)>;
  static Result<std::unique_ptr<Writer>> stream(Output output, const Manifest& manifest);

  // Into memory only. Ids ascend; all leases come before the rows, with a flush() between. When full(), the next call
  // is flush().
  void add(const Lease& lease);
  void add(const Row& row);
  bool full() const { return chunk_.size() >= kChunkBytes; }

  Status flush();  // writes what was added as one chunk
  // The rest, the trailer, and a sync: the content is durable, the name not yet.
  Status finish();

  uint64_t bytes() const { return offset_; }  // written so far
  const Counts& counts() const { return counts_; }

 private:
  Writer(std::unique_ptr<File> file, Output output);
  Status begin(const Manifest& manifest);
  void begin_entry(ChunkType type);
  Status write(BytesView bytes);

  std::unique_ptr<File> file_;  // either this or output_
  Output output_;
  uint64_t offset_ = 0;
  uint32_t crc_ = 0;  // of everything written
  Counts counts_;
  ChunkType type_ = ChunkType::kManifest;
  Bytes chunk_;  // with room for its header
  std::optional<int64_t> last_lease_;
  std::optional<int64_t> last_row_;
};

}  // namespace snapshot
