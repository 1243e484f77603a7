// Elections and transfers that need the vote of a member with a slow disk.
#include "sim/scenario.h"
#include "sim/seeds.h"

namespace sim::slow_quorum_test {
namespace {

using namespace std::chrono_literals;

void set_sync(Scenario& scenario, size_t node, std::chrono::microseconds time) {
  scenario.cluster.node(node).machine->disk_speed.sync_min_us = time.count();
}

// Writes through `node` ten times a second, and calls `check` after each write.
void write_for(Scenario& scenario, size_t node, member::Time time, const std::function<void()>& check) {
  for (; time > 0s && !scenario.cluster.stopped() && !testing::Test::HasFailure(); time -= 100ms) {
    scenario.ask(node, command::put("key", "value"));
    scenario.run_for(100ms);
    check();
  }
}

// A bare quorum survives the leader, and one of its members is slow.
void expect_an_election(size_t nodes, uint64_t seed, std::chrono::milliseconds sync) {
  Scenario scenario({.nodes = nodes, .seed = seed});
  const size_t old = scenario.await_leader();
  ASSERT_TRUE(scenario.await_equal());
  const uint64_t term = scenario.member(old).term();
  set_sync(scenario, scenario.follower(old, seed % 2), sync);
  if (nodes == 5) scenario.stop(scenario.follower(old, 3));
  seed % 4 < 2 ? scenario.stop(old) : scenario.power_off(old, MemoryDisk::Loss::kRandom);
  // The vote and the term's first entry need one sync each. A split vote adds a round.
  ASSERT_TRUE(scenario.until([&] { return scenario.ready_leader().has_value(); }, 6s + 4 * sync))
      << nodes << " members, " << sync / 1ms << " ms";
  EXPECT_LE(scenario.member(scenario.await_leader()).term(), term + 3);
}

TEST(SlowQuorum, ElectsALeaderWithinAFewSyncs) {
  for_seeds(3, [](uint64_t seed) {
    for (const size_t nodes : {3, 5}) {
      for (const auto sync : {1700ms, 2200ms, 30'000ms}) expect_an_election(nodes, seed, sync);
    }
  });
}

// The rivals are a majority, and so could agree on the next term while the deciding vote is being synced.
TEST(SlowQuorum, EquallySlowMembersElectALeaderAfterAnOutage) {
  for_seeds(3, [](uint64_t seed) {
    for (const size_t nodes : {3, 5}) {
      Scenario scenario({.nodes = nodes, .seed = seed});
      scenario.await_leader();
      ASSERT_TRUE(scenario.await_equal());
      for (size_t node = 0; node < nodes; ++node) {
        set_sync(scenario, node, 4s);
        scenario.cut_off(node);
      }
      scenario.run_for(1500ms);
      scenario.cluster.network.heal_all();
      EXPECT_TRUE(scenario.until([&] { return scenario.ready_leader().has_value(); }, 6s + 4 * 4s)) << nodes;
    }
  });
}

TEST(SlowQuorum, AMemberGetsAnotherSnapshotIfItHungUntilTheOfferedOneWasRemoved) {
  Scenario scenario({.nodes = 5, .options = [](member::Options& options) { options.log_memory_bytes = 2 << 10; }});
  const size_t leader = scenario.await_leader();
  const size_t hanging = scenario.follower(leader, 0);
  const size_t other = scenario.follower(leader, 1);
  scenario.stop(hanging);
  scenario.stop(other);
  scenario.fill(120, 2000);
  scenario.start(hanging);
  ASSERT_TRUE(scenario.until([&] { return scenario.cluster.is_up(hanging); }));
  scenario.slow_down(hanging, "receive", Machine::kStopped);
  scenario.run_for(3s);
  scenario.fill(60, 100);
  scenario.start(other);  // its snapshot replaces the first one
  scenario.run_for(70s);
  scenario.slow_down(hanging, "receive", 1);
  EXPECT_TRUE(scenario.await_equal());
}

TEST(SlowQuorum, ALeaderThatIsSteadilySlowerThanItsPromptFollowersIsReplaced) {
  Scenario scenario({});
  const size_t old = scenario.await_leader();
  ASSERT_TRUE(scenario.await_equal());
  for (size_t node = 0; node < 3; ++node) set_sync(scenario, node, node == old ? 2500ms : 400ms);
  scenario.ask(old, command::put("key", "value"));
  EXPECT_TRUE(scenario.until([&] { return scenario.ready_leader().value_or(old) != old; }, 6s));
}

TEST(SlowQuorum, AMemberThatWasSlowRecentlyAcceptsLeadership) {
  Scenario scenario({});
  const size_t leader = scenario.await_leader();
  const size_t target = scenario.follower(leader);
  ASSERT_TRUE(scenario.await_equal());
  scenario.slow_down(target, "wal", Machine::kStopped);
  write_for(scenario, leader, 4s, [] {});
  scenario.slow_down(target, "wal", 1);
  scenario.run_for(500ms);
  ASSERT_TRUE(scenario.member(target).stall());
  scenario.member(leader).transfer_leadership(scenario.member(target).member_id(), [](const Status&) {});
  EXPECT_TRUE(scenario.until([&] { return scenario.ready_leader() == target; }, 500ms));
}

TEST(SlowQuorum, ALeaderWhoseVoteIsNeededStaysAndRenewsLeases) {
  for (const auto sync : {2s, 20s}) {
    Scenario scenario({});
    const size_t leader = scenario.await_leader();
    const size_t other = scenario.follower(leader);
    scenario.must(leader, command::grant(1, 5));
    ASSERT_TRUE(scenario.await_equal());
    const uint64_t term = scenario.member(leader).term();
    scenario.stop(scenario.follower(leader, 1));
    set_sync(scenario, leader, sync);
    auto renewed = scenario.keep_alive(other, 1);
    write_for(scenario, other, 45s, [&] {
      EXPECT_EQ(scenario.member(other).term(), term);
      EXPECT_EQ(std::exchange(renewed, scenario.keep_alive(other, 1))->value_or(0).value_or(0), 5);
    });
  }
}

TEST(SlowQuorum, ALeaderWhoseStoreHangsStillVotesForItsSuccessor) {
  Scenario scenario({});
  const size_t old = scenario.await_leader();
  const size_t other = scenario.follower(old);
  ASSERT_TRUE(scenario.await_equal());
  scenario.stop(scenario.follower(old, 1));
  scenario.slow_down(old, "apply", Machine::kStopped);
  write_for(scenario, other, 4s, [] {});
  EXPECT_EQ(scenario.ready_leader(), other);
}

TEST(SlowQuorum, ALeaderWhoseStoreHangsIsReplacedAlthoughAllLogsAreSlowAndBusy) {
  for (const bool one_is_down : {false, true}) {
    Scenario scenario({});
    const size_t old = scenario.await_leader();
    ASSERT_TRUE(scenario.await_equal());
    if (one_is_down) scenario.stop(scenario.follower(old, 1));
    for (size_t node = 0; node < 3; ++node) set_sync(scenario, node, 600ms);
    scenario.slow_down(old, "apply", Machine::kStopped);
    write_for(scenario, scenario.follower(old), 30s, [] {});
    EXPECT_NE(scenario.ready_leader().value_or(old), old) << one_is_down;
  }
}

// The log has no work when it hangs, so only the store shows the fault.
TEST(SlowQuorum, ALeaderWhoseIdleLogHangsTooStays) {
  Scenario scenario({});
  const size_t leader = scenario.await_leader();
  const size_t other = scenario.follower(leader);
  ASSERT_TRUE(scenario.await_equal());
  scenario.stop(scenario.follower(leader, 1));
  scenario.slow_down(leader, "apply", Machine::kStopped);
  scenario.must(other, command::put("key", "value"));
  scenario.slow_down(leader, "wal", Machine::kStopped);
  EXPECT_FALSE(scenario.until(
      [&] {
        return scenario.member(other).term() != scenario.member(leader).term() || scenario.cluster.leader() != leader;
      },
      20s));
}

TEST(SlowQuorum, AFormerLeaderWhoseLogHangsStillConfirmsItsSuccessor) {
  Scenario scenario({});
  const size_t old = scenario.await_leader();
  scenario.must(old, command::grant(1, 60));
  ASSERT_TRUE(scenario.await_equal());
  scenario.slow_down(old, "wal", Machine::kStopped);
  write_for(scenario, scenario.follower(old), 3s, [] {});
  const size_t leader = scenario.await_leader();
  ASSERT_NE(leader, old);
  scenario.stop(3 - old - leader);
  scenario.run_for(5s);
  const auto renewed = scenario.keep_alive(leader, 1);
  scenario.run_for(1s);
  EXPECT_EQ(renewed->value_or(0).value_or(0), 60);
}

TEST(SlowQuorum, ALeaderWhoseDiskIsFullStaysIfItsVoteIsNeeded) {
  Scenario scenario({});
  const size_t leader = scenario.await_leader();
  const size_t other = scenario.follower(leader);
  ASSERT_TRUE(scenario.await_equal());
  scenario.stop(scenario.follower(leader, 1));
  scenario.disk(leader).inject(
      {.operation = MemoryDisk::Operation::kWrite, .code = Code::kResourceExhausted, .repeat = true});
  write_for(scenario, other, 10s, [&] { EXPECT_EQ(scenario.cluster.leader(), leader); });
  EXPECT_TRUE(scenario.member(leader).state().out_of_space);
}

TEST(SlowQuorum, ASteadilySlowFollowerStaysStalledUntilItIsPrompt) {
  Scenario scenario({});
  const size_t leader = scenario.await_leader();
  const size_t slow = scenario.follower(leader);
  ASSERT_TRUE(scenario.await_equal());
  set_sync(scenario, slow, 4s);
  write_for(scenario, leader, 3500ms, [] {});
  write_for(scenario, leader, 55s, [&] { EXPECT_FALSE(scenario.member(slow).serving()); });
  set_sync(scenario, slow, 0s);
  write_for(scenario, leader, 12s, [] {});
  EXPECT_FALSE(scenario.member(slow).stall());
}

}  // namespace
}  // namespace sim::slow_quorum_test
