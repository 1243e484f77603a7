// A member that catches up over a slow link is sent each byte about once.
#include <iostream>

#include "sim/scenario.h"

namespace sim {
namespace {

class SlowLink : public testing::Test {
 protected:
  static constexpr size_t kValueBytes = 100'000;

  explicit SlowLink(uint64_t log_memory_bytes = member::Options().log_memory_bytes)
      : scenario_({.nodes = 3, .options = [log_memory_bytes](member::Options& options) {
                     use_production_sizes(options);
                     options.log_memory_bytes = log_memory_bytes;
                   }}) {}

  static void use_production_sizes(member::Options& options) {
    const member::Options production;
    options.store_wal_bytes_max = production.store_wal_bytes_max;
    options.log_segment_bytes = 1 << 20;
    options.checkpoint_from_bytes = 4 << 20;
  }

  void SetUp() override {
    leader_ = scenario_.await_leader();
    behind_ = static_cast<SimulatedNetwork::Node>(scenario_.follower(leader_));
    ASSERT_TRUE(scenario_.await_equal());
    scenario_.stop(behind_);
  }
  void put(int count) {
    for (int i = 0; i < count; ++i) scenario_.must(leader_, command::put("k", std::string(kValueBytes, 'x')));
    written_ += static_cast<uint64_t>(count) * kValueBytes;
  }
  void restart_with(uint64_t bytes_per_second) {
    scenario_.cluster.network.limit_bandwidth(behind_, bytes_per_second);
    scenario_.start(behind_);
  }
  void expect_caught_up(uint64_t snapshots) {
    EXPECT_TRUE(scenario_.until([this] { return scenario_.all_equal(); }, std::chrono::seconds(300)));
    const uint64_t sent = scenario_.cluster.network.bytes_sent_to(behind_);
    std::cout << written_ << " bytes missed, " << sent << " sent\n";
    EXPECT_GE(sent, written_);
    EXPECT_LE(sent, written_ * 3 / 2);
    EXPECT_EQ(scenario_.cluster.replacements(), snapshots);
  }

  Scenario scenario_;
  size_t leader_ = 0;
  SimulatedNetwork::Node behind_ = 0;
  uint64_t written_ = 0;
};

TEST_F(SlowLink, EntriesAreSentOnce) {
  put(100);
  restart_with(2'000'000);
  expect_caught_up(0);
}

TEST_F(SlowLink, AMemberOfALargeStoreRestartsWithoutASnapshotAfterManySmallWrites) {
  scenario_.start(behind_);
  put(150);
  ASSERT_TRUE(scenario_.await_equal());
  scenario_.stop(behind_);
  for (uint64_t i = 0; i < raft::LogLimits{}.entries_max + 100; ++i) scenario_.must(leader_, command::put("k", "v"));
  scenario_.start(behind_);
  ASSERT_TRUE(scenario_.await_equal());
  EXPECT_EQ(scenario_.cluster.replacements(), 0U);
}

// A new leader has to find where the logs agree, and its probe takes a hundred heartbeats to arrive.
TEST_F(SlowLink, AProbeIsSentOnce) {
  put(20);
  scenario_.cluster.kill(leader_);
  scenario_.await_leader();
  restart_with(100'000);
  expect_caught_up(0);
}

// Each piece takes longer than the fetch's timeout.
TEST_F(SlowLink, SnapshotPiecesAreSentOnce) {
  put(180);
  restart_with(150'000);
  expect_caught_up(1);
}

// More is written during the transfer than the leader ordinarily keeps in memory.
TEST_F(SlowLink, OneSnapshotIsEnoughUnderSteadyWrites) {
  put(260);
  restart_with(2'000'000);
  for (int i = 0; i < 300; ++i) {
    put(1);
    scenario_.run_for(std::chrono::milliseconds(50));
  }
  EXPECT_EQ(scenario_.cluster.replacements(), 1U) << "installed while the writes continued";
  expect_caught_up(1);
}

// The store has 12 MB, and the leader keeps only 2 MB of entries in memory.
class SlowLinkBacklog : public SlowLink {
 protected:
  SlowLinkBacklog() : SlowLink(2'000'000) {}

  void SetUp() override {
    SlowLink::SetUp();
    put(120);
    restart_with(4'000'000);
    ASSERT_TRUE(scenario_.until([this] { return scenario_.disk(behind_).exists("data/snap").value(); }));
  }
  // About 1.6 MB/s.
  void write_steadily(int count) {
    for (int i = 0; i < count; ++i) {
      put(1);
      scenario_.run_for(std::chrono::milliseconds(50));
      largest_backlog_ = std::max(largest_backlog_, backlog_bytes());
    }
  }
  uint64_t backlog_bytes() { return scenario_.disk(leader_).unlinked_bytes(); }

  uint64_t largest_backlog_ = 0;
};

TEST_F(SlowLinkBacklog, OneSnapshotIsEnoughWhenTheWritesDoNotFitInMemory) {
  write_steadily(200);
  EXPECT_GT(largest_backlog_, 2'000'000U);
  EXPECT_EQ(backlog_bytes(), 0U) << "caught up while the writes continued";
  expect_caught_up(1);
}

TEST_F(SlowLinkBacklog, IsNoLargerThanTheStoreForAStalledMember) {
  scenario_.disk(behind_).inject({.operation = MemoryDisk::Operation::kWrite,
                                  .code = Code::kResourceExhausted,
                                  .path = "incoming",
                                  .repeat = true});
  write_steadily(200);
  EXPECT_GT(largest_backlog_, 12'000'000U);
  EXPECT_LT(largest_backlog_, 15'000'000U);
  EXPECT_EQ(backlog_bytes(), 0U);
}

TEST_F(SlowLinkBacklog, IsReleasedWhenTheMemberVanishes) {
  write_steadily(35);
  ASSERT_GT(backlog_bytes(), 0U);
  scenario_.power_off(behind_, MemoryDisk::Loss::kRandom);
  EXPECT_TRUE(scenario_.until([this] { return backlog_bytes() == 0; }));
}

TEST_F(SlowLinkBacklog, AReadErrorCostsOnlyAnotherSnapshot) {
  scenario_.disk(leader_).inject({.operation = MemoryDisk::Operation::kRead, .path = "backlog"});
  write_steadily(60);
  EXPECT_TRUE(scenario_.await_equal());
  EXPECT_EQ(scenario_.cluster.replacements(), 2U);
  EXPECT_EQ(scenario_.cluster.node(leader_).starts, 1U);
  EXPECT_EQ(backlog_bytes(), 0U);
}

}  // namespace
}  // namespace sim
