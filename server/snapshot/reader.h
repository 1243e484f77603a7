// Reads a snapshot's file from its beginning to its end and believes nothing that its checksums do not confirm. Memory:
// one chunk. Only when next() has answered false is the file known to be whole.
//
// Errors: kDataLoss (cut off or damaged), kFailedPrecondition (a newer format); both name the file. kNotFound. One
// thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/disk.h"
#include "snapshot/format.h"

namespace snapshot {

// A state to install: a snapshot file, or another format that is converted as it is read.
class Source {
 public:
  struct Chunk {
    std::vector<Lease> leases;
    std::vector<Row> rows;  // views, valid until the next call
  };
  virtual ~Source() = default;
  virtual const Manifest& manifest() const = 0;
  virtual Result<bool> next(Chunk& chunk) = 0;  // false at the end
};

class Reader final : public Source {
 public:
  // Reads header, manifest and trailer, so that a file that was cut off is refused at once. `bytes`: of the file, when
  // something else follows.
  static Result<std::unique_ptr<Reader>> open(Disk& disk, const std::string& path,
                                              std::optional<uint64_t> bytes = std::nullopt);

  const Manifest& manifest() const override { return manifest_; }
  const Counts& counts() const { return trailer_.counts; }
  uint64_t bytes() const { return trailer_.file_bytes; }
  uint32_t crc() const { return trailer_.crc; }  // of everything before the trailer

  // The next chunk; false: that was all, and lengths, counts and checksums are right.
  Result<bool> next(Chunk& chunk) override;

 private:
  Reader(std::unique_ptr<File> file, std::string path) : file_(std::move(file)), path_(std::move(path)) {}
  Status read_ends(uint64_t size);
  Status load(uint64_t offset, size_t bytes, Bytes& into);
  Result<BytesView> load_chunk(ChunkHeader* header);
  Status check_order(const Chunk& chunk);
  Status check_end();
  tl::unexpected<Error> damaged(const std::string& what) const;

  const std::unique_ptr<File> file_;
  const std::string path_;
  Header header_;
  Trailer trailer_;
  Manifest manifest_;
  Bytes chunk_;
  uint64_t offset_ = 0;
  uint32_t crc_ = 0;
  Counts seen_;
  std::optional<int64_t> last_lease_;
  std::optional<int64_t> last_row_;
};

}  // namespace snapshot
