#include "etcd_snapshot/bolt.h"

#include <bit>
#include <utility>

namespace etcd_snapshot {
namespace {

constexpr size_t kMetaBytes = kMetaHashedBytes + sizeof(uint64_t);
constexpr uint32_t kPageBytesMin = 256;
constexpr uint32_t kPageBytesMax = 1 << 20;

template <class Integer>
Integer integer_at(std::string_view bytes, size_t offset) {
  return load_integer<Integer>(as_bytes(bytes), offset);
}

Status read_exactly(File& file, uint64_t offset, size_t size, Bytes& into) {
  into.resize(size);
  TRY_ASSIGN(const size_t got, file.read(offset, std::as_writable_bytes(std::span(into))));
  if (got != size) return fail(Code::kDataLoss, "truncated etcd snapshot: it ends inside a page");
  return {};
}

auto corrupt_page(uint64_t page, const std::string& cause) {
  return corrupt((page == 0 ? "an inline bucket " : "page " + std::to_string(page) + " ") + cause);
}

Result<BoltMeta> read_meta_at(File& file, uint64_t offset) {
  Bytes fields;
  TRY(read_exactly(file, offset + kPageHeaderBytes, kMetaBytes, fields));
  const auto magic = integer_at<uint32_t>(fields, 0);
  if (magic == std::byteswap(kBoltMagic)) {
    return fail(Code::kFailedPrecondition, "etcd snapshots from big-endian machines are not supported");
  }
  if (magic != kBoltMagic || integer_at<uint64_t>(fields, kMetaHashedBytes) != meta_checksum(fields)) {
    return corrupt("a meta page does not match its checksum");
  }
  if (const auto version = integer_at<uint32_t>(fields, 4); version != kBoltVersion) {
    return fail(Code::kFailedPrecondition, "bbolt format version " + std::to_string(version) + " is not supported");
  }
  const BoltMeta meta{.page_bytes = integer_at<uint32_t>(fields, 8),
                      .pages = integer_at<uint64_t>(fields, 40),
                      .root = integer_at<uint64_t>(fields, 16),
                      .transaction = integer_at<uint64_t>(fields, 48)};
  if (!std::has_single_bit(meta.page_bytes) || meta.page_bytes < kPageBytesMin || meta.page_bytes > kPageBytesMax) {
    return corrupt("invalid page size " + std::to_string(meta.page_bytes));
  }
  return meta;
}

}  // namespace

// 64-bit FNV-1a.
uint64_t meta_checksum(std::string_view fields) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : fields.substr(0, kMetaHashedBytes)) hash = (hash ^ static_cast<uint8_t>(byte)) * 0x100000001b3;
  return hash;
}

Result<bool> is_bolt_file(File& file) {
  uint32_t magic = 0;
  TRY_ASSIGN(const size_t got, file.read(kPageHeaderBytes, std::as_writable_bytes(std::span(&magic, 1))));
  return got == sizeof magic && (magic == kBoltMagic || magic == std::byteswap(kBoltMagic));
}

Result<BoltMeta> BoltMeta::read(File& file, uint64_t size) {
  TRY_ASSIGN(const BoltMeta first, read_meta_at(file, 0));
  TRY_ASSIGN(const BoltMeta second, read_meta_at(file, first.page_bytes));
  if (first.page_bytes != second.page_bytes) return corrupt("the meta pages have different page sizes");
  const BoltMeta& meta = second.transaction > first.transaction ? second : first;
  if (meta.pages > size / meta.page_bytes) {
    return fail(Code::kDataLoss, "truncated etcd snapshot: it has " + std::to_string(size / meta.page_bytes) + " of " +
                                     std::to_string(meta.pages) + " pages");
  }
  return meta;
}

BoltCursor::BoltCursor(File& file, const BoltMeta& meta)
    : BoltCursor(std::make_shared<Traversal>(Traversal{file, meta, std::vector<bool>(meta.pages)}), meta.root) {}

Result<bool> BoltCursor::next() {
  if (root_) {
    const uint64_t root = *root_;
    root_.reset();
    TRY(enter(root));
  }
  while (!path_.empty()) {
    Node& node = path_.back();
    if (node.next == node.count) {
      path_.pop_back();
      continue;
    }
    const size_t element = kPageHeaderBytes + kElementBytes * node.next++;
    if (node.is_leaf) {
      TRY(read_entry(node, element));
      return true;
    }
    TRY(enter(integer_at<uint64_t>(node.head, element + 8)));
  }
  return false;
}

Result<BoltCursor> BoltCursor::open_bucket() const {
  if (!is_bucket_ || value_.size() < kBucketHeaderBytes) return corrupt("an entry is not a valid bucket");
  const auto root = integer_at<uint64_t>(value_, 0);
  BoltCursor bucket(traversal_, root);
  if (root != 0) return bucket;
  bucket.root_.reset();
  Node node;
  node.head = value_.substr(kBucketHeaderBytes);
  node.size = node.head.size();
  TRY(bucket.push(std::move(node)));
  return bucket;
}

Status BoltCursor::enter(uint64_t page) {
  const BoltMeta& meta = traversal_->meta;
  if (page < 2 || page >= meta.pages) return corrupt("page number " + std::to_string(page) + " is out of range");
  if (path_.size() == kDepthMax) return corrupt_page(page, "is nested too deeply");
  Node node;
  node.page = page;
  TRY(read_exactly(traversal_->file, page * meta.page_bytes, meta.page_bytes, node.head));
  if (integer_at<uint64_t>(node.head, 0) != page) return corrupt_page(page, "has the number of another page");
  const uint64_t length = uint64_t{integer_at<uint32_t>(node.head, 12)} + 1;
  if (length > meta.pages - page) return corrupt_page(page, "overflows the file");
  for (uint64_t part = page; part < page + length; ++part) {
    if (traversal_->visited[part]) return corrupt_page(part, "is referenced twice");
    traversal_->visited[part] = true;
  }
  node.size = length * meta.page_bytes;
  return push(std::move(node));
}

Status BoltCursor::push(Node node) {
  if (node.size < kPageHeaderBytes) return corrupt_page(node.page, "has no header");
  const auto flags = integer_at<uint16_t>(node.head, 8);
  node.is_leaf = flags == kLeafPage;
  if (!node.is_leaf && (flags != kBranchPage || node.page == 0)) return corrupt_page(node.page, "has the wrong type");
  node.count = integer_at<uint16_t>(node.head, 10);
  node.data_end = kPageHeaderBytes + kElementBytes * node.count;
  if (node.data_end > node.size || (node.count == 0 && !node.is_leaf)) {
    return corrupt_page(node.page, "has an invalid element count");
  }
  if (node.data_end > node.head.size()) {
    TRY(read_exactly(traversal_->file, node.page * traversal_->meta.page_bytes, node.data_end, node.head));
  }
  path_.push_back(std::move(node));
  return {};
}

Status BoltCursor::read_entry(Node& leaf, size_t element_offset) {
  const uint64_t begin = element_offset + integer_at<uint32_t>(leaf.head, element_offset + 4);
  const uint64_t key_bytes = integer_at<uint32_t>(leaf.head, element_offset + 8);
  const uint64_t value_bytes = integer_at<uint32_t>(leaf.head, element_offset + 12);
  // bbolt packs the data right behind the element table, so this also detects a wrong element count.
  if (begin != leaf.data_end || begin + key_bytes + value_bytes > leaf.size) {
    return corrupt_page(leaf.page, "has an element with an invalid position or size");
  }
  if (key_bytes + value_bytes > kEntryBytesMax) {
    return fail(Code::kFailedPrecondition,
                "the etcd snapshot has an entry of more than 32 MiB; delete the key in "
                "etcd, compact, and take a new snapshot");
  }
  leaf.data_end = begin + key_bytes + value_bytes;
  const auto load = [&](uint64_t offset, uint64_t size, Bytes& into) -> Status {
    if (offset + size > leaf.head.size()) {
      return read_exactly(traversal_->file, leaf.page * traversal_->meta.page_bytes + offset, size, into);
    }
    into.assign(leaf.head, offset, size);
    return {};
  };
  key_.swap(previous_key_);
  TRY(load(begin, key_bytes, key_));
  if (key_ <= previous_key_) return corrupt_page(leaf.page, "has a key that is out of order");
  is_bucket_ = (integer_at<uint32_t>(leaf.head, element_offset) & kBucketElement) != 0;
  return load(begin + key_bytes, value_bytes, value_);
}

}  // namespace etcd_snapshot
