#include "store/frame_writer.h"

#include <gmock/gmock.h>
#include <sqlite3.h>

#include <vector>

#include "store/format.h"
#include "store/test_support.h"

namespace store {
namespace {

class FrameWriterTest : public testing::Test {
 protected:
  using Write = std::pair<uint64_t, size_t>;  // offset, bytes

  int write_header(uint64_t frame, bool commits) {
    Bytes header(kFrameHeaderBytes, '\0');
    header[7] = commits ? 1 : 0;
    return writer_.write(frame_offset(frame), as_bytes(header));
  }
  int write_page(uint64_t frame) {
    return writer_.write(frame_offset(frame) + kFrameHeaderBytes, as_bytes(Bytes(kPageBytes, 'p')));
  }
  int write_frame(uint64_t frame, bool commits) {
    const int code = write_header(frame, commits);
    return code == SQLITE_OK ? write_page(frame) : code;
  }
  std::vector<Write> take_writes() { return std::exchange(writes_, {}); }
  static Write frames(uint64_t first, size_t count) { return {frame_offset(first), count * kFrameBytes}; }

  int result_ = SQLITE_OK;
  std::vector<Write> writes_;
  FrameWriter writer_{[this](uint64_t offset, BytesView bytes) {
    if (result_ == SQLITE_OK) writes_.emplace_back(offset, bytes.size());
    return result_;
  }};
};

TEST_F(FrameWriterTest, WritesATransactionAtOnceWithItsCommitFrame) {
  write_frame(1, false);
  write_frame(2, false);
  EXPECT_THAT(take_writes(), testing::IsEmpty());
  write_frame(3, true);
  EXPECT_THAT(take_writes(), testing::ElementsAre(frames(1, 3)));
}

TEST_F(FrameWriterTest, BuffersALimitedNumberOfFrames) {
  constexpr size_t kFrames = FrameWriter::kBufferBytes / kFrameBytes + 1;
  for (uint64_t frame = 1; frame <= kFrames + 1; ++frame) write_frame(frame, false);
  EXPECT_THAT(take_writes(), testing::ElementsAre(frames(1, kFrames)));
}

TEST_F(FrameWriterTest, WritesOverwrittenPagesAndRewrittenHeadersImmediately) {
  write_frame(1, false);
  write_frame(2, false);
  write_page(1);
  EXPECT_THAT(take_writes(),
              testing::ElementsAre(frames(1, 2), Write(frame_offset(1) + kFrameHeaderBytes, kPageBytes)));
  write_frame(3, true);
  write_header(3, true);
  EXPECT_THAT(take_writes(), testing::ElementsAre(frames(3, 1), Write(frame_offset(3), kFrameHeaderBytes)));
}

TEST_F(FrameWriterTest, BuffersAgainAfterTheWalRestarts) {
  write_frame(1, true);
  take_writes();
  writer_.write(0, as_bytes(Bytes(kWalHeaderBytes, 'h')));
  write_frame(1, true);
  EXPECT_THAT(take_writes(), testing::ElementsAre(Write(0, kWalHeaderBytes), frames(1, 1)));
}

TEST_F(FrameWriterTest, FlushesForAReadOfBufferedFramesOnly) {
  write_frame(2, false);
  writer_.flush(frame_offset(1), frame_offset(2));
  EXPECT_THAT(take_writes(), testing::IsEmpty());
  result_ = SQLITE_FULL;
  EXPECT_EQ(writer_.flush(frame_offset(2), frame_offset(3)), SQLITE_FULL);
  result_ = SQLITE_OK;
  writer_.flush(frame_offset(2), frame_offset(3));
  EXPECT_THAT(take_writes(), testing::ElementsAre(frames(2, 1)));
}

TEST_F(FrameWriterTest, AFailedCommitIsNotWrittenLater) {
  result_ = SQLITE_FULL;
  write_frame(1, false);
  EXPECT_EQ(write_frame(2, true), SQLITE_FULL);
  result_ = SQLITE_OK;
  writer_.flush();
  EXPECT_THAT(take_writes(), testing::IsEmpty());
}

// A transaction larger than the page cache spills pages, reads them back and overwrites them. SQLite then rewrites the
// checksums after the commit frame.
TEST(FrameWriterInStore, ATransactionThatOverwritesSpilledPagesSurvivesARestart) {
  constexpr RowId kRows = 2000;
  const Options options{.directory = test::kFolder, .cache_bytes = 128 << 10};
  const auto value_of = [](RowId id) { return Bytes(300, static_cast<char>('a' + id % 26)); };
  MemoryDisk disk;
  test::make_folder(disk);
  {
    const auto store = Store::open(disk, options, std::nullopt).value();
    const auto txn = store->begin().value();
    for (const RowId first : {1, 2}) {
      for (RowId id = first; id <= kRows; id += 2) {
        ASSERT_TRUE(txn->put_row({.id = id, .key = "k", .version = 1, .value = value_of(id)}));
      }
    }
    ASSERT_TRUE(txn->commit());
  }
  disk.restart();
  const auto store = Store::open(disk, options, std::nullopt).value();
  RowId rows = 0;
  ASSERT_TRUE(store->read().value()->scan(
      0, kRows + 1, false, [&](const RowView& row) { return row.id == ++rows && row.value == value_of(row.id); }));
  EXPECT_EQ(rows, kRows);
}

}  // namespace
}  // namespace store
