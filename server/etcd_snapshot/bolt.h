// Reads a bbolt database (format version 2, little-endian) in key order.
//
// Data pages have no checksums, so every offset is checked. A traversal reads each page at most once, which rejects
// cycles and bounds the work by the file's size. Memory: one bit per page, one page per tree level, and one entry.
//
// Errors: kDataLoss (corrupt or truncated), kFailedPrecondition (unsupported), or the disk's. They do not name the
// file.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/disk.h"

namespace etcd_snapshot {

inline constexpr uint32_t kBoltMagic = 0xed0cdaed;
inline constexpr uint32_t kBoltVersion = 2;
inline constexpr size_t kPageHeaderBytes = 16;  // page number, flags, element count, overflow page count
inline constexpr size_t kElementBytes = 16;
inline constexpr size_t kBucketHeaderBytes = 16;  // root page (0: an inline page follows), sequence
inline constexpr size_t kMetaHashedBytes = 56;    // the fields before the checksum
inline constexpr uint16_t kBranchPage = 1;
inline constexpr uint16_t kLeafPage = 2;
inline constexpr uint32_t kBucketElement = 1;
inline constexpr size_t kDepthMax = 32;
inline constexpr size_t kEntryBytesMax = 32 << 20;  // key and value together

uint64_t meta_checksum(std::string_view fields);

// By the magic number alone, in either byte order.
Result<bool> is_bolt_file(File& file);

inline auto corrupt(const std::string& cause) { return fail(Code::kDataLoss, "corrupt etcd snapshot: " + cause); }

// The current meta page.
struct BoltMeta {
  uint32_t page_bytes = 0;
  uint64_t pages = 0;
  uint64_t root = 0;
  uint64_t transaction = 0;

  // Both meta pages must be valid, because falling back to the older one would silently drop a transaction.
  // `size` excludes any trailer.
  static Result<BoltMeta> read(File& file, uint64_t size);
};

class BoltCursor {
 public:
  // Starts a traversal before the first top-level bucket. `file` must outlive it.
  BoltCursor(File& file, const BoltMeta& meta);

  Result<bool> next();  // false at the end
  // Valid until the next call of next().
  std::string_view key() const { return key_; }
  std::string_view value() const { return value_; }
  bool is_bucket() const { return is_bucket_; }

  // A cursor before the first entry of the bucket at the current position. It is part of the same traversal.
  Result<BoltCursor> open_bucket() const;

 private:
  struct Traversal {
    File& file;
    BoltMeta meta;
    std::vector<bool> visited;
  };
  struct Node {
    uint64_t page = 0;  // 0: inline, and `head` is all of it
    uint64_t size = 0;  // with overflow pages
    Bytes head;         // at least the header and the element table
    bool is_leaf = false;
    size_t count = 0;
    size_t next = 0;
    uint64_t data_end = 0;  // of the previous element; elements do not overlap
  };

  BoltCursor(std::shared_ptr<Traversal> traversal, uint64_t root) : traversal_(std::move(traversal)), root_(root) {}
  Status enter(uint64_t page);
  Status push(Node node);
  Status read_entry(Node& leaf, size_t element_offset);

  std::shared_ptr<Traversal> traversal_;
  std::optional<uint64_t> root_;  // until it is entered
  std::vector<Node> path_;
  Bytes key_;
  Bytes value_;
  Bytes previous_key_;
  bool is_bucket_ = false;
};

}  // namespace etcd_snapshot
