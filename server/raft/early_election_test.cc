// Elections that begin because the leader's connections were closed. Members tick only where a test says so.
#include <gtest/gtest.h>

#include "base/test_stride.h"
#include "raft/raft_test_cluster.h"

namespace raft {
namespace {

constexpr uint64_t kOldLeader = 1;
const uint32_t default_election_ticks = Config().election_ticks;

struct LedCluster : TestCluster {
  explicit LedCluster(uint64_t size, const Config& config = small()) : LedCluster(all_voters(size), size, config) {}
  LedCluster(Membership membership, uint64_t size, const Config& config)
      : TestCluster(std::move(membership), size, 1, config) {
    elect(kOldLeader);
    tick_all(1);
    first_term = node(kOldLeader).term();
  }

  void disconnect(uint64_t id, uint64_t peer = kOldLeader) {
    node(id).disconnected(peer);
    take(id);
  }
  void expect_no_election() {
    EXPECT_EQ(leader(), kOldLeader);
    for (const auto& [id, member] : members) {
      EXPECT_EQ(member.node->term(), first_term) << id;
      EXPECT_EQ(member.node->leader(), kOldLeader) << id;
    }
  }
  // Delivers messages and completes syncs in random order, and disconnects the members at random points in between.
  void disconnect_in_random_order(std::vector<uint64_t> waiting, SeededRandom& random) {
    const auto syncing = [](const auto& member) { return !member.second.syncing.empty(); };
    const uint64_t rarity = 1 + random.below(20);
    while (!waiting.empty() || !network.empty() || std::ranges::any_of(members, syncing)) {
      if (!waiting.empty() && random.below(rarity) == 0) {
        std::swap(waiting.back(), waiting[random.below(waiting.size())]);
        disconnect(waiting.back());
        waiting.pop_back();
      } else if (random.below(4) == 0) {
        sync_one(1 + random.below(members.size()));
      } else if (!network.empty()) {
        deliver(random.below(network.size()));
      }
    }
    settle();
  }

  uint64_t first_term = 0;
};

Config with_pre_vote(bool pre_vote) {
  Config config = TestCluster::small();
  config.pre_vote = pre_vote;
  return config;
}

TEST(EarlyElection, TwoSurvivorsElectTheBetterOneInOneTermWithoutATick) {
  for (uint64_t seed = 0; seed < 120; ++seed) {
    SCOPED_TRACE(seed);
    SeededRandom random(seed);
    LedCluster cluster(3, with_pre_vote(seed % 2 == 0));
    const uint64_t lagging = 1 + seed % 3;  // the leader: the logs are equal
    if (lagging != kOldLeader) {
      ASSERT_TRUE(cluster.propose(kOldLeader, {"acknowledged"}));
      cluster.settle({lagging});
    }
    cluster.crash(kOldLeader);
    cluster.disconnect_in_random_order({2, 3}, random);
    ASSERT_EQ(cluster.leader(), lagging == 2 ? 3U : 2U);
    EXPECT_EQ(cluster.node(2).term(), cluster.first_term + 1);
  }
}

// The leader's last append is delivered at a random point too.
TEST(EarlyElection, AnyOrderOfEventsElectsALeaderWellBeforeTheTimeout) {
  for (uint64_t seed = 0; seed < sample_size(1800); ++seed) {
    SCOPED_TRACE(seed);
    SeededRandom random(seed);
    const uint64_t size = 3 + 2 * (seed % 3);
    LedCluster cluster(size);
    ASSERT_TRUE(cluster.propose(kOldLeader, {"last"}));
    std::erase_if(cluster.network, [&](const Message&) { return random.below(2) == 0; });
    cluster.crash(kOldLeader);
    std::vector<uint64_t> survivors;
    for (uint64_t id = 2; id <= size; ++id) survivors.push_back(id);
    const bool second_failure = size > 3 && seed % 2 == 0;
    if (second_failure) {
      cluster.crash(survivors.front());
      survivors.erase(survivors.begin());
    }
    cluster.disconnect_in_random_order(survivors, random);
    if (second_failure) cluster.tick_all(3);  // a missing vote hides that the others are split
    ASSERT_NE(cluster.leader(), kNobody);
    EXPECT_TRUE(cluster.node(cluster.leader()).committed_in_term());
  }
}

TEST(EarlyElection, AMinorityThatIsDisconnectedRepeatedlyChangesNothing) {
  for (const bool pre_vote : {true, false}) {
    LedCluster cluster(5, with_pre_vote(pre_vote));
    for (uint64_t round = 1; round <= 3 * uint64_t{default_election_ticks}; ++round) {
      ASSERT_TRUE(cluster.read(2, {round}));
      cluster.disconnect(2);
      cluster.disconnect(3);
      cluster.disconnect(kOldLeader, 2);
      cluster.disconnect(4, 2);
      cluster.settle();
      cluster.expect_no_election();
      EXPECT_TRUE(cluster.answered_reads.contains(round));
      cluster.tick_all(1);
    }
    EXPECT_TRUE(cluster.dropped_reads.empty());
  }
}

TEST(EarlyElection, AHeartbeatEndsTheSuspicion) {
  LedCluster cluster(3);
  for (const uint64_t id : {2, 3, 2, 3}) {
    cluster.disconnect(id);
    cluster.settle();
    cluster.tick_all(1);
    cluster.expect_no_election();
  }
}

TEST(EarlyElection, GrantsOfVotersThatRecoveredDoNotAddUp) {
  LedCluster cluster(5);
  cluster.cut.insert({kOldLeader, 2});
  for (const uint64_t id : {2, 3, 4, 5}) {
    cluster.disconnect(id);
    cluster.settle();
    cluster.tick_all(1);
  }
  cluster.expect_no_election();
}

TEST(EarlyElection, TheSuspicionExpiresIfOnlyAppendsArrive) {
  LedCluster cluster(3);
  cluster.disconnect(2);
  for (uint32_t tick = 0; tick < default_election_ticks; ++tick) {
    cluster.tick(2);
    ASSERT_TRUE(cluster.propose(kOldLeader, {"x"}));
    cluster.settle();
  }
  cluster.disconnect(3);
  cluster.settle();
  cluster.expect_no_election();
}

TEST(EarlyElection, LearnersNeitherCampaignNorCount) {
  LedCluster cluster({.voters = {1, 3, 4}, .learners = {2}}, 4, TestCluster::small());
  cluster.disconnect(2);
  cluster.disconnect(4);
  cluster.settle();
  cluster.expect_no_election();
  cluster.disconnect(3);
  cluster.settle();
  EXPECT_EQ(cluster.leader(), 3U);
}

TEST(EarlyElection, ABarredMemberVotesButDoesNotCampaign) {
  LedCluster cluster(3);
  cluster.crash(kOldLeader);
  for (const uint64_t id : {2, 3}) {
    cluster.node(id).bar_from_leading({2});
    cluster.disconnect(id);
  }
  cluster.settle();
  EXPECT_EQ(cluster.leader(), 3U);
}

TEST(EarlyElection, AMemberWithAStalledDiskDoesNotDelayTheOthers) {
  LedCluster cluster(5);
  cluster.members.at(2).disk_stands_still = true;
  ASSERT_TRUE(cluster.propose(kOldLeader, {"x"}));
  cluster.tick_all(default_election_ticks + 2);
  ASSERT_GT(cluster.members.at(2).ticks_without_sync, default_election_ticks);
  cluster.crash(kOldLeader);
  for (const uint64_t id : {2, 3, 4, 5}) cluster.disconnect(id);
  cluster.settle();
  EXPECT_EQ(cluster.leader(), 3U);
}

TEST(EarlyElection, ASurvivorThatNoticesNothingTakesPartAfterTheTimeout) {
  for (const uint64_t noticing : {2, 3}) {
    LedCluster cluster(3);
    cluster.crash(kOldLeader);
    cluster.disconnect(noticing);
    cluster.tick_all(default_election_ticks - 1);
    EXPECT_EQ(cluster.node(noticing).term(), cluster.first_term);
    cluster.tick_all(default_election_ticks + 1);
    EXPECT_NE(cluster.leader(), kNobody);
  }
}

}  // namespace
}  // namespace raft
