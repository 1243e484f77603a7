// Calls the VFS directly, so that the result does not depend on which reads the installed SQLite happens to make.
#include "store/vfs.h"

#include <gmock/gmock.h>

#include <cstddef>

#include "store/format.h"
#include "store/test_support.h"

namespace store {
namespace {

// The parameter selects the -wal instead of the database file.
class VfsRead : public testing::TestWithParam<bool> {
 protected:
  static constexpr uint64_t kPages = 4;

  void SetUp() override {
    test::make_folder(disk_);
    const int flags = SQLITE_OPEN_CREATE | (GetParam() ? SQLITE_OPEN_WAL : SQLITE_OPEN_MAIN_DB);
    ASSERT_EQ(open_vfs_file(vfs_, path().c_str(), file(), flags), SQLITE_OK);
    for (uint64_t page = 1; page <= kPages; ++page) {
      Bytes bytes;
      while (bytes.size() < kPageBytes) append_integer(bytes, random_.next());
      const auto offset = static_cast<sqlite3_int64>(offset_of(page));
      ASSERT_EQ(file()->pMethods->xWrite(file(), bytes.data(), kPageBytes, offset), SQLITE_OK);
    }
    stored_.resize(offset_of(kPages) + kPageBytes);
    ASSERT_TRUE(disk_.open(path(), OpenMode::kRead).value()->read(0, std::as_writable_bytes(std::span(stored_))));
  }
  void TearDown() override { file()->pMethods->xClose(file()); }

  static const std::string& path() { return GetParam() ? test::kWal : test::kDatabase; }
  static uint64_t offset_of(uint64_t page) {
    return GetParam() ? frame_offset(page) + kFrameHeaderBytes : (page - 1) * kPageBytes;
  }
  sqlite3_file* file() { return reinterpret_cast<sqlite3_file*>(memory_.data()); }

  Result<Bytes> read(uint64_t offset, size_t length) {
    Bytes bytes(length, '?');
    const int code =
        file()->pMethods->xRead(file(), bytes.data(), static_cast<int>(length), static_cast<sqlite3_int64>(offset));
    EXPECT_EQ(code, vfs_.failure().failed() ? SQLITE_IOERR_READ : SQLITE_OK);
    TRY(vfs_.failure().check());
    return bytes;
  }
  void expect_corrupt_page_3(uint64_t offset, size_t length) {
    const uint64_t at = offset_of(3) + 4000;
    const Bytes flipped(1, static_cast<char>(stored_[at] ^ 1));
    ASSERT_TRUE(disk_.open(path(), OpenMode::kReadWrite).value()->write(at, as_bytes(flipped)));
    const auto bytes = read(offset, length);
    ASSERT_FALSE(bytes);
    EXPECT_THAT(bytes.error().message, testing::HasSubstr(" 3 does not match its checksum"));
  }

  SeededRandom random_{1};
  MemoryDisk disk_;
  Vfs vfs_{disk_, test::kFolder};
  std::vector<std::max_align_t> memory_{vfs_file_bytes() / sizeof(std::max_align_t) + 1};
  Bytes stored_;
};

TEST_P(VfsRead, ServesAnyOffsetAndLength) {
  for (int i = 0; i < 500; ++i) {
    const uint64_t offset = random_.below(stored_.size());
    const size_t length = 1 + random_.below(stored_.size() - offset);
    const auto bytes = read(offset, length);
    ASSERT_TRUE(bytes) << bytes.error().message;
    ASSERT_TRUE(*bytes == stored_.substr(offset, length)) << length << " bytes at " << offset;
  }
}

TEST_P(VfsRead, VerifiesTheWholePageOfAPartialRead) { expect_corrupt_page_3(offset_of(3), 3630); }

TEST_P(VfsRead, VerifiesEveryPageOfALongRead) { expect_corrupt_page_3(offset_of(2) + 100, 2 * kPageBytes); }

INSTANTIATE_TEST_SUITE_P(Files, VfsRead, testing::Bool(),
                         [](const auto& info) { return info.param ? "Wal" : "Database"; });

TEST(SqliteConfiguration, DisablesMemoryAccounting) {
  MemoryDisk disk;
  test::make_folder(disk);
  const auto store = test::open_store(disk);
  ASSERT_TRUE(store);
  EXPECT_EQ(sqlite3_memory_used(), 0);
}

}  // namespace
}  // namespace store
