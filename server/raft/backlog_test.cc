// Entries that the leader's driver stores for a member while its snapshot is in flight.
#include <gtest/gtest.h>

#include "raft/raft_test_cluster.h"

namespace raft {
namespace {

// Member 3 has been offered the snapshot at index 11, and cannot install it until resume().
class Backlog : public testing::Test {
 protected:
  static constexpr uint64_t kInMemory = 20;
  static constexpr uint64_t kLimit = 200;  // entries
  static constexpr uint64_t kBytesEach = kEntryOverheadBytes + 1;

  static Config config() {
    Config config = TestCluster::small();
    config.kept.entries_max = 3;
    config.kept_for_catching_up.entries_max = kInMemory;
    return config;
  }

  void SetUp() override {
    cluster_.elect(1);
    leader().limit_backlog(kLimit * kBytesEach);
    cluster_.crash(3);
    cluster_.tick_all(10);
    write(10);
    cluster_.start(3);
    lagging().apply_stands_still = true;
    cluster_.tick_all(3);
    ASSERT_EQ(leader().progress().at(3).snapshot_index, 11U);
  }

  Node& leader() { return cluster_.node(1); }
  TestMember& lagging() { return cluster_.members.at(3); }
  uint64_t stored() {
    const auto& runs = cluster_.members.at(1).backlog;
    return runs.empty() ? 0 : runs.back().last_index() - runs.front().base_index();
  }
  void write(uint64_t count) {
    for (uint64_t i = 0; i < count; ++i) {
      ASSERT_TRUE(cluster_.propose(1, {"x"}));
      cluster_.settle();
      ASSERT_LE(leader().last_index() - leader().log().base_index(), kInMemory);
      ASSERT_LE(stored(), kLimit);
    }
  }
  void resume_and_expect_installs(uint64_t installs) {
    lagging().apply_stands_still = false;
    cluster_.tick_all(30);
    EXPECT_EQ(lagging().stored, leader().last_index());
    EXPECT_EQ(cluster_.installs, installs);
    EXPECT_EQ(stored(), 0U);
  }

  TestCluster cluster_{TestCluster::all_voters(3), 3, 1, config()};
};

TEST_F(Backlog, IsNotUsedWhileTheEntriesFitInMemory) {
  write(kInMemory - 1);
  EXPECT_EQ(stored(), 0U);
}

TEST_F(Backlog, MakesOneSnapshotEnough) {
  write(150);
  EXPECT_GE(stored(), 150 - kInMemory);
  resume_and_expect_installs(1);
}

TEST_F(Backlog, IsSentAgainAfterALoss) {
  write(150);
  uint64_t appends = 0;
  cluster_.on_delivery = [&](const Message& message, bool) {
    if (message.to != 3 || message.entries.empty() || ++appends != 5) return;
    cluster_.cut.insert({1, 3});
  };
  lagging().apply_stands_still = false;
  cluster_.tick_all(1);
  ASSERT_LT(lagging().stored, leader().log().base_index());
  cluster_.cut.clear();
  resume_and_expect_installs(1);
}

TEST_F(Backlog, EndsAtTheLimitThatAppliedWhenItBegan) {
  write(100);
  leader().limit_backlog(10 * kLimit * kBytesEach);
  write(2 * kLimit);
  EXPECT_EQ(stored(), 0U);
  resume_and_expect_installs(2);
}

TEST_F(Backlog, IsDroppedForASilentMemberWithoutFurtherWrites) {
  write(100);
  cluster_.crash(3);
  cluster_.tick_all(kSnapshotSilenceElectionsMax * 10 - 5);
  EXPECT_GT(stored(), 0U);
  cluster_.tick_all(10);
  EXPECT_EQ(stored(), 0U);
}

TEST_F(Backlog, IsDroppedForARemovedMember) {
  write(100);
  ASSERT_TRUE(cluster_.propose(1, Membership{.voters = {1, 2}}));
  cluster_.settle();
  EXPECT_EQ(stored(), 0U);
}

TEST_F(Backlog, IsDroppedWithTheLeadership) {
  write(100);
  cluster_.elect(2);
  EXPECT_EQ(stored(), 0U);
}

TEST_F(Backlog, IsReplacedByASnapshotAfterAnError) {
  write(100);
  leader().drop_backlog();
  write(50);
  EXPECT_EQ(stored(), 0U);
  resume_and_expect_installs(2);
}

}  // namespace
}  // namespace raft
