#include "member/consensus/backlog_stage.h"

#include <gtest/gtest.h>

#include "base/memory_disk.h"

namespace member {
namespace {

class BacklogStageTest : public testing::Test {
 protected:
  // Two entries of term 2 after `base`.
  static raft::BacklogWork run_after(uint64_t base, size_t bytes = 1000) {
    const auto data = std::make_shared<const Bytes>(bytes, static_cast<char>('a' + base));
    return {.runs = {raft::Log(base, 2,
                               {{.index = base + 1, .term = 2, .data = data},
                                {.index = base + 2, .term = 2, .type = EntryType::kMembership, .data = data}})}};
  }
  void perform(raft::BacklogWork work) {
    ASSERT_TRUE(stage_.push(std::move(work)));
    stage_.step();
  }

  MemoryDisk disk_;
  std::vector<raft::Log> read_;
  int failures_ = 0;
  BacklogStage stage_{{.disk = disk_,
                       .data_dir = "data",
                       .read = [this](raft::BacklogRead, raft::Log run) { read_.push_back(std::move(run)); },
                       .failed = [this] { ++failures_; }}};
};

TEST_F(BacklogStageTest, ReturnsTheRunThatContainsAnIndexAndLeavesNoFile) {
  for (const uint64_t base : {2U, 4U, 6U}) perform(run_after(base));
  perform({.reads = {{.to = 2, .index = 5}, {.to = 3, .index = 6}}});
  ASSERT_EQ(read_.size(), 2U);
  for (const raft::Log& run : read_) {
    EXPECT_TRUE(run.matches(4, 2));
    EXPECT_EQ(*run.at(5).data, Bytes(1000, 'e'));
    EXPECT_EQ(run.at(6).type, EntryType::kMembership);
  }
  EXPECT_TRUE(disk_.list("data/snap").value().empty());
}

TEST_F(BacklogStageTest, LeavesAsMuchSpaceAsItTakesAndWorksAgainAfterADrop) {
  disk_.set_capacity(10'000);
  for (const uint64_t base : {2U, 4U}) perform(run_after(base));
  EXPECT_EQ(failures_, 0);
  perform(run_after(6));
  perform({.reads = {{.to = 2, .index = 7}}});
  EXPECT_EQ(failures_, 1);
  EXPECT_TRUE(read_.empty());

  perform({.drop = true});
  EXPECT_EQ(disk_.free_bytes("data").value(), 10'000U);
  perform(run_after(20));
  perform({.reads = {{.to = 2, .index = 21}}});
  EXPECT_EQ(read_.size(), 1U);
}

TEST_F(BacklogStageTest, DetectsCorruption) {
  ASSERT_TRUE(disk_.create_directory("data/snap"));
  const auto file = disk_.open("data/snap/backlog.tmp", OpenMode::kCreate).value();
  perform(run_after(2));
  ASSERT_TRUE(file->write(500, as_bytes(std::string_view("?"))));
  perform({.reads = {{.to = 2, .index = 3}}});
  EXPECT_EQ(failures_, 1);
  EXPECT_TRUE(read_.empty());
}

TEST_F(BacklogStageTest, LimitsWhatWaitsForTheDisk) {
  const size_t bytes = BacklogStage::kWaitingBytesMax / 5;
  EXPECT_TRUE(stage_.push(run_after(2, bytes)));
  EXPECT_TRUE(stage_.push(run_after(4, bytes)));
  EXPECT_FALSE(stage_.push(run_after(6, bytes)));
  perform({.drop = true});
  EXPECT_EQ(disk_.calls(MemoryDisk::Operation::kWrite), 0U);
  EXPECT_TRUE(stage_.push(run_after(8, bytes)));
}

}  // namespace
}  // namespace member
