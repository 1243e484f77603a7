#include "snapshot/bulk_file.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "base/memory_disk.h"

namespace snapshot {
namespace {

constexpr uint64_t kMiB = 1 << 20;
constexpr uint64_t kCachePageBytes = 4096;

// Models the page cache of one file of 64 MiB, without its content.
struct PageCache {
  enum class Page : uint8_t { kAbsent, kClean, kDirty };

  std::span<Page> range(uint64_t offset, uint64_t bytes) {
    return std::span(pages).subspan(offset / kCachePageBytes, bytes / kCachePageBytes);
  }
  uint64_t bytes() const { return (pages.size() - std::ranges::count(pages, Page::kAbsent)) * kCachePageBytes; }

  std::vector<Page> pages = std::vector<Page>(64 * kMiB / kCachePageBytes);
  Status writeback;
};

class CachedFile final : public File {
 public:
  using Page = PageCache::Page;
  explicit CachedFile(PageCache& cache) : cache_(cache) {}

  Result<size_t> read(uint64_t offset, std::span<std::byte> into) override {
    std::ranges::replace(cache_.range(offset, into.size()), Page::kAbsent, Page::kClean);
    return into.size();
  }
  Status write(uint64_t offset, BytesView from) override {
    std::ranges::fill(cache_.range(offset, from.size()), Page::kDirty);
    return {};
  }
  Status write_out(uint64_t offset, uint64_t length, bool wait) override {
    if (wait) std::ranges::replace(cache_.range(offset, length), Page::kDirty, Page::kClean);
    return wait ? cache_.writeback : Status();
  }
  void evict(uint64_t offset, uint64_t length) override {
    std::ranges::replace(cache_.range(offset, length), Page::kClean, Page::kAbsent);
  }
  Status sync() override { return cache_.writeback; }
  Status truncate(uint64_t /*size*/) override { return {}; }
  Status allocate(uint64_t /*size*/) override { return {}; }
  Result<uint64_t> size() override { return 64 * kMiB; }

 private:
  PageCache& cache_;
};

class BulkFileTest : public testing::Test, private MemoryDisk {
 protected:
  Result<std::unique_ptr<File>> open(const std::string& /*path*/, OpenMode /*mode*/) override {
    return std::make_unique<CachedFile>(cache_);
  }
  void SetUp() override { file_ = *open_bulk_file(*this, "file", OpenMode::kCreate); }

  PageCache cache_;
  std::unique_ptr<File> file_;
  std::vector<std::byte> piece_ = std::vector<std::byte>(75 * kCachePageBytes);
};

TEST_F(BulkFileTest, ResumedAndRestartedWritesLeaveTheCache) {
  for (const uint64_t from : {21 * kMiB, uint64_t{0}}) {
    cache_ = {};
    for (uint64_t offset = from; offset < 60 * kMiB; offset += piece_.size()) {
      ASSERT_TRUE(file_->write(offset, piece_));
      ASSERT_LT(cache_.bytes(), 5 * kMiB) << offset;
    }
  }
}

TEST_F(BulkFileTest, ReadsLeaveTheCacheEvenIfTheyOverlapOrAlternate) {
  for (uint64_t offset = 0; offset < 30 * kMiB; offset += piece_.size()) {
    for (const uint64_t reader : {uint64_t{0}, 31 * kMiB}) {
      ASSERT_TRUE(file_->read(reader + offset, std::span(piece_).first(16)));
      ASSERT_TRUE(file_->read(reader + offset, piece_));
    }
    ASSERT_LT(cache_.bytes(), 5 * kMiB) << offset;
  }
}

TEST_F(BulkFileTest, ReportsAFailedWriteback) {
  piece_.resize(kMiB);
  cache_.writeback = fail(Code::kDataLoss, "I/O error");
  ASSERT_TRUE(file_->write(0, piece_));
  EXPECT_FALSE(file_->write(kMiB, piece_));
  EXPECT_FALSE(file_->sync());
}

}  // namespace
}  // namespace snapshot
