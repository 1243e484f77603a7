// What follows from a stall, and what must not follow from slow disks or long work.
#include "sim/scenario.h"
#include "sim/seeds.h"

namespace sim {
namespace {

using namespace std::chrono_literals;

void slow_all_syncs(Scenario& scenario, std::chrono::microseconds by) {
  for (size_t node = 0; node < scenario.cluster.size(); ++node) {
    Machine::DiskSpeed& speed = scenario.cluster.node(node).machine->disk_speed;
    speed.sync_min_us = by.count();
    speed.sync_us = by.count() / 2;
  }
}

// Writes through `node` ten times a second, until `done` or for `time`.
bool write_until(Scenario& scenario, size_t node, member::Time time, const std::function<bool()>& done) {
  const member::Time end = scenario.cluster.clock.monotonic() + time;
  while (scenario.cluster.clock.monotonic() < end && !scenario.cluster.stopped()) {
    scenario.ask(node, command::put("key", std::string(500, 'v')));
    if (scenario.until(done, 100ms)) return true;
  }
  return false;
}

std::string outcome_text(const std::optional<Result<apply::Message>>& response) {
  if (!response) return "no response";
  return *response ? "applied" : response->error().message;
}

member::Stall stall_of(Scenario& scenario, size_t node) {
  return scenario.member(node).stall().value_or(member::Stall{});
}

TEST(Stall, ALeaderWhoseStoreHangsIsReplacedAndRecovers) {
  Scenario scenario({});
  const size_t old = scenario.await_leader();
  const size_t other = scenario.follower(old);
  scenario.must(old, command::grant(1, 600));
  scenario.slow_down(old, "apply", Machine::kStopped);
  const auto in_flight = scenario.ask(old, command::put("in", "flight"));
  ASSERT_TRUE(write_until(scenario, other, 3500ms, [&] { return scenario.ready_leader().value_or(old) != old; }));
  EXPECT_EQ(stall_of(scenario, old).message, "member is stalled: the store has made no progress for 3 s");
  EXPECT_EQ(outcome_text(*in_flight), member::kErrorTimeout);

  scenario.run_for(5s);
  EXPECT_EQ(stall_of(scenario, old).state, member::StallState::kRefusing);
  scenario.run_for(2s);
  EXPECT_EQ(stall_of(scenario, old).state, member::StallState::kEvicting);
  scenario.run_for(48s);
  EXPECT_FALSE(scenario.member(old).serving());
  EXPECT_FALSE(stall_of(scenario, old).needs_restart);
  const auto renewed = scenario.keep_alive(old, 1);
  scenario.run_for(3s);
  EXPECT_EQ(renewed->value_or(0).value_or(0), 600);
  EXPECT_TRUE(stall_of(scenario, old).needs_restart);

  scenario.slow_down(old, "apply", 1);
  scenario.run_for(2s);
  EXPECT_EQ(stall_of(scenario, old).message, "member is stalled: the store was slow recently");
  EXPECT_TRUE(scenario.until([&] { return !scenario.member(old).stall(); }, 2s));
  scenario.must(old, command::put("served", "again"));
}

// Writes through `node` ten times a second for five seconds. Returns the longest time without an acknowledgement.
member::Time longest_write_pause(Scenario& scenario, size_t node) {
  const auto now = [&] { return scenario.cluster.clock.monotonic(); };
  const member::Time end = now() + 5s;
  member::Time last = now();
  member::Time longest{0};
  while (now() < end && !scenario.cluster.stopped()) {
    const auto response = scenario.ask(node, command::put("key", "value"));
    const bool acknowledged = scenario.until([&] { return outcome_text(*response) == "applied"; }, 100ms);
    longest = std::max(longest, now() - last);
    if (!acknowledged) continue;
    last = now();
    scenario.run_for(100ms);
  }
  return longest;
}

TEST(Stall, ALeaderWhoseLogHangsIsReplacedWithinTwoElectionTimeouts) {
  for_seeds(6, [](uint64_t seed) {
    Scenario scenario({.seed = seed});
    const size_t old = scenario.await_leader();
    ASSERT_TRUE(scenario.await_equal());
    scenario.slow_down(old, "wal", Machine::kStopped);
    const member::Time pause = longest_write_pause(scenario, scenario.follower(old));
    EXPECT_LE(pause, 2s);
    EXPECT_NE(scenario.ready_leader().value_or(old), old);
  });
}

TEST(Stall, AFollowerWhoseLogHangsDelaysNoWrite) {
  Scenario scenario({});
  const size_t leader = scenario.await_leader();
  ASSERT_TRUE(scenario.await_equal());
  scenario.slow_down(scenario.follower(leader), "wal", Machine::kStopped);
  EXPECT_LT(longest_write_pause(scenario, leader), 200ms);
  EXPECT_EQ(scenario.ready_leader(), leader);
}

TEST(Stall, LeadershipGoesToTheOnlyMemberThatAdvances) {
  for (const size_t which : {0, 1}) {
    Scenario scenario({});
    const size_t old = scenario.await_leader();
    const size_t healthy = scenario.follower(old, which);
    for (const size_t node : {old, scenario.follower(old, 1 - which)}) {
      scenario.slow_down(node, "apply", Machine::kStopped);
    }
    EXPECT_TRUE(write_until(scenario, healthy, 3500ms, [&] { return scenario.ready_leader() == healthy; }));
  }
}

TEST(Stall, ALeaderWhoseStoreCrawlsIsReplaced) {
  Scenario scenario({});
  const size_t old = scenario.await_leader();
  const size_t other = scenario.follower(old);
  scenario.slow_down(old, "apply", 20'000);  // each disk call takes up to 2 s
  scenario.cluster.node(old).machine->disk_speed = {.call_us = 100, .sync_us = 100, .slow_sync_us = 100};
  scenario.ask(other, command::put("large", std::string(8 << 20, 'v')));
  ASSERT_TRUE(write_until(scenario, other, 35s, [&] { return scenario.ready_leader().value_or(old) != old; }));
  EXPECT_EQ(stall_of(scenario, old).message, "member is stalled: the store is behind by 30 s");
}

TEST(Stall, AStoreThatCannotCheckpointForLackOfSpaceCountsAsAFullDisk) {
  for (const size_t nodes : {1, 3}) {
    Scenario scenario({.nodes = nodes});
    const size_t old = scenario.await_leader();
    scenario.disk(old).inject({.operation = MemoryDisk::Operation::kWrite,
                               .code = Code::kResourceExhausted,
                               .path = "/store.db",
                               .repeat = true});
    ASSERT_TRUE(write_until(scenario, old, 20s, [&] { return scenario.member(old).state().out_of_space; }));
    EXPECT_TRUE(nodes == 1 || scenario.until([&] { return scenario.ready_leader().value_or(old) != old; }, 2s));
    scenario.disk(old).clear_faults();
    ASSERT_TRUE(scenario.until([&] { return !scenario.member(old).state().out_of_space; }, 2s));
    scenario.must(old, command::put("served", "again"));
  }
}

TEST(Stall, AFollowerThatFallsEverFurtherBehindRefusesClientsUntilItRecovers) {
  Scenario scenario({});
  const size_t leader = scenario.await_leader();
  const size_t follower = scenario.follower(leader);
  ASSERT_TRUE(scenario.await_equal());
  scenario.cluster.network.limit_bandwidth(follower, 2500);  // less than half of the writes
  const auto refuses = [&] { return !scenario.member(follower).serving(); };
  ASSERT_TRUE(write_until(scenario, leader, 90s, refuses));
  EXPECT_EQ(stall_of(scenario, follower).message, "member is stalled: replication from the leader is behind by 30 s");
  EXPECT_FALSE(write_until(scenario, leader, 60s, [&] { return !refuses(); }));
  EXPECT_FALSE(stall_of(scenario, follower).needs_restart);
  scenario.cluster.network.lift_bandwidth_limits();
  EXPECT_TRUE(scenario.until([&] { return !refuses(); }, 300s));  // the link's queue still drains slowly
}

// The members have equal disks, but their checkpoints do not coincide.
void expect_no_repeated_elections(const Machine::DiskSpeed& speed) {
  Scenario scenario({});
  for (size_t node = 0; node < scenario.cluster.size(); ++node) {
    scenario.stop(node);
    member::Options& options = scenario.cluster.node(node).options;
    options.checkpoint_from_bytes = (5 + node) << 20U;
    options.store_wal_bytes_max = 32 << 20;
    scenario.start(node);
  }
  const size_t first = scenario.await_leader();
  ASSERT_TRUE(scenario.await_equal());
  const uint64_t term = scenario.member(first).term();
  for (size_t node = 0; node < scenario.cluster.size(); ++node) {
    scenario.cluster.node(node).machine->disk_speed = speed;
  }
  for (int second = 0; second < 300; ++second) {
    write_until(scenario, scenario.ready_leader().value_or(first), 1s, [] { return false; });
  }
  EXPECT_LE(scenario.member(first).term(), term + 1);  // the first checkpoint has nothing to be compared with
  EXPECT_GT(scenario.published(first).revision, 1000);
}

TEST(Stall, StoresThatAreEquallySlowAtDifferentTimesCauseNoRepeatedElections) {
  expect_no_repeated_elections({.store_sync_min_us = 4'000'000});
}

TEST(Stall, StoresThatAreEquallyThrottledCauseNoRepeatedElections) {
  expect_no_repeated_elections({.store_sync_us_per_kb = 3200});  // only the first pass of a checkpoint is slow
}

TEST(Stall, MembersThatAllHangKeepTheirLeaderAndTheirClients) {
  for (const size_t nodes : {1, 3}) {
    Scenario scenario({.nodes = nodes});
    const size_t leader = scenario.await_leader();
    ASSERT_TRUE(scenario.await_equal());
    const uint64_t term = scenario.member(leader).term();
    for (size_t node = 0; node < nodes; ++node) scenario.slow_down(node, "wal", Machine::kStopped);
    const auto written = scenario.ask(leader, command::put("key", "value"));
    scenario.run_for(6s);
    for (size_t node = 0; node < nodes; ++node) {
      EXPECT_TRUE(stall_of(scenario, node).message.starts_with("member is stalled: the Raft log"));
      EXPECT_TRUE(scenario.member(node).serving());
      scenario.slow_down(node, "wal", 1);
    }
    scenario.run_for(2s);
    EXPECT_EQ(outcome_text(*written), "applied");
    EXPECT_EQ(scenario.member(leader).term(), term);
  }
}

TEST(Stall, SlowDisksEverywhereCauseNoElectionAndNoRefusal) {
  for_seeds(12, [](uint64_t seed) {
    for (const auto sync : {500ms, 1500ms, 4000ms}) {
      Scenario scenario({.seed = seed});
      const size_t leader = scenario.await_leader();
      ASSERT_TRUE(scenario.await_equal());
      const uint64_t term = scenario.member(leader).term();
      slow_all_syncs(scenario, sync);
      const auto disturbed = [&](size_t node) {
        const member::Stall stall = stall_of(scenario, node);
        return stall.state >= member::StallState::kRefusing || stall.needs_restart ||
               scenario.member(node).term() != term;
      };
      EXPECT_FALSE(write_until(scenario, leader, 120s, [&] { return disturbed(0) || disturbed(1) || disturbed(2); }))
          << sync.count() << " ms";
      EXPECT_GT(scenario.published(leader).revision, 100);
    }
  });
}

TEST(Stall, AnElectionEndsAlthoughSyncsTakeLongerThanItsTimeout) {
  for_seeds(6, [](uint64_t seed) {
    Scenario scenario({.seed = seed});
    const size_t old = scenario.await_leader();
    ASSERT_TRUE(scenario.await_equal());
    slow_all_syncs(scenario, 2s);
    scenario.power_off(old, MemoryDisk::Loss::kRandom);
    EXPECT_TRUE(scenario.until([&] { return scenario.ready_leader().has_value(); }, 120s));
  });
}

TEST(Stall, AFollowerThatGetsOnlyHeartbeatsRefusesClientsButNeedsNoRestart) {
  Scenario scenario({});
  const size_t leader = scenario.await_leader();
  const size_t follower = scenario.follower(leader);
  ASSERT_TRUE(scenario.await_equal());
  scenario.cluster.network.cut(leader, follower, Network::Lane::kAppend);
  ASSERT_TRUE(write_until(scenario, leader, 16s, [&] { return !scenario.member(follower).serving(); }));
  scenario.run_for(400s);
  EXPECT_EQ(stall_of(scenario, follower).part, member::Stall::Part::kReplication);
  EXPECT_FALSE(stall_of(scenario, follower).needs_restart);
}

TEST(Stall, AMemberWhoseRaftLoopHangsRefusesClientsWhateverItKnowsOfItsPeers) {
  Scenario scenario({});
  const size_t leader = scenario.await_leader();
  ASSERT_TRUE(scenario.await_equal());
  slow_all_syncs(scenario, 5s);
  scenario.ask(leader, command::put("key", "value"));
  scenario.run_for(5s);
  slow_all_syncs(scenario, 1ms);
  scenario.slow_down(leader, "raft", Machine::kStopped);
  EXPECT_TRUE(scenario.until([&] { return !scenario.member(leader).serving(); }, 3500ms));
}

TEST(Stall, APausedProcessIsNotStalledWhenItResumes) {
  Scenario scenario({.nodes = 1});
  scenario.await_leader();
  scenario.slow_down(0, "wal", Machine::kStopped);
  scenario.ask(0, command::put("key", "value"));
  scenario.run_for(300ms);
  scenario.cluster.pause(0);
  scenario.cluster.clock.advance(100s);
  scenario.cluster.resume(0);
  EXPECT_FALSE(scenario.until([&] { return scenario.member(0).stall().has_value(); }, 1s));
}

}  // namespace
}  // namespace sim
