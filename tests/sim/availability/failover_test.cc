// What clients see when the leader's process crashes, and when connections break while it keeps running.
#include "member/runtime/options.h"
#include "sim/scenario.h"

namespace sim {
namespace {

class Failover : public testing::Test {
 protected:
  static constexpr int64_t kLease = 7;
  static constexpr std::chrono::milliseconds kHeartbeat{100};

  void begin(size_t nodes, uint64_t seed) {
    scenario.emplace(Scenario::Setup{.nodes = nodes, .seed = seed});
    leader = scenario->await_leader();
    survivor = scenario->follower(leader);
    scenario->must(leader, command::grant(kLease, 60));
    scenario->must(leader, command::put("before", "x"));
    ASSERT_TRUE(scenario->await_equal());
    term = scenario->member(leader).term();
  }
  void reset(size_t one, size_t other) {
    scenario->cluster.network.reset(static_cast<uint32_t>(one), static_cast<uint32_t>(other));
  }
  void take_steps(uint64_t count) {
    for (uint64_t step = 0; step < count; ++step) scenario->cluster.step();
  }
  template <class T>
  static std::string outcome(const Answer<Result<T>>& answer) {
    if (!answer->has_value()) return "pending";
    return **answer ? "done" : (*answer)->error().message;
  }

  std::optional<Scenario> scenario;
  size_t leader = 0;
  size_t survivor = 0;
  uint64_t term = 0;
};

// The crash comes at every stage of the first three requests.
TEST_F(Failover, RequestsAroundACrashFinishWithoutATimeout) {
  std::set<std::string> outcomes;
  for (uint64_t seed = 1; seed <= 24; ++seed) {
    SCOPED_TRACE(seed);
    const size_t nodes = seed % 8 == 0 ? 7 : seed % 4 == 0 ? 5 : 3;
    begin(nodes, seed);
    const auto write = scenario->ask(survivor, command::put("during", "x"));
    const auto read = scenario->read(survivor, "before");
    const auto renewal = scenario->keep_alive(survivor, kLease);
    take_steps(2 * seed);
    scenario->stop(leader);
    const auto later_write = scenario->ask(survivor, command::put("after", "x"));
    const auto later_read = scenario->read(survivor, "before");
    const auto later_renewal = scenario->keep_alive(survivor, kLease);
    scenario->run_for(nodes == 3 ? kHeartbeat / 2 : 3 * kHeartbeat);

    for (const std::string& result :
         {outcome(read), outcome(renewal), outcome(later_write), outcome(later_read), outcome(later_renewal)}) {
      EXPECT_EQ(result, "done");
    }
    const auto stored = scenario->member(survivor).reader()->get("during", 0);
    ASSERT_TRUE(stored);
    EXPECT_EQ(outcome(write), *stored ? "done" : member::kErrorLeaderFailed);
    EXPECT_TRUE(!*stored || (*stored)->version == 1) << "the write was applied twice";
    outcomes.insert(outcome(write));
  }
  EXPECT_EQ(outcomes.size(), 2U) << "some writes survive the crash, and some are lost with the leader";
}

TEST_F(Failover, APowerLossTakesTheElectionTimeout) {
  begin(3, 1);
  scenario->power_off(leader, MemoryDisk::Loss::kRandom);
  scenario->run_for(8 * kHeartbeat);
  EXPECT_EQ(scenario->member(survivor).term(), term);
  EXPECT_NE(scenario->await_leader(), leader);
}

TEST_F(Failover, ALinkThatIsResetRepeatedlyCausesNoElectionAndFailsNoRequest) {
  begin(3, 2);
  // Until then, the leader's next entry may be a member's announcement instead of the put.
  for (size_t node = 0; node < 3; ++node) {
    ASSERT_TRUE(scenario->until([&] { return scenario->member(node).state().ready; }));
  }
  for (uint64_t round = 0; round < 20; ++round) {
    const std::string key = "k" + std::to_string(round);
    const uint64_t last_index = scenario->member(leader).state().raft.last_index;
    const auto accepted = scenario->ask(survivor, command::put(key, "x"));
    ASSERT_TRUE(scenario->until([&] { return scenario->member(leader).state().raft.last_index > last_index; }));
    const auto read = scenario->read(survivor, "before");
    take_steps(round);
    reset(leader, survivor);
    const auto unsent = scenario->ask(survivor, command::put(key, "y"));
    const auto renewal = scenario->keep_alive(survivor, kLease);
    scenario->run_for(5 * kHeartbeat);
    for (const std::string& result : {outcome(accepted), outcome(read), outcome(unsent), outcome(renewal)}) {
      EXPECT_EQ(result, "done") << round;
    }
  }
  for (int round = 0; round < 300; ++round) {
    reset(leader, survivor);
    scenario->run_for(kHeartbeat / (1 + round % 20));
  }
  EXPECT_EQ(scenario->await_leader(), leader);
  EXPECT_EQ(scenario->member(survivor).term(), term);
}

TEST_F(Failover, ARestartedFollowerCausesNoElection) {
  begin(3, 3);
  for (size_t round = 0; round < 4; ++round) {
    const size_t follower = scenario->follower(leader, round % 2);
    scenario->stop(follower);
    scenario->start(follower);
    ASSERT_TRUE(scenario->await_equal());
    EXPECT_EQ(scenario->member(follower).term(), term);
  }
}

TEST_F(Failover, ALeaderThatIsReplacedWhileRunningServesNothingStale) {
  begin(3, 4);
  reset(leader, survivor);
  reset(leader, scenario->follower(leader, 1));
  scenario->run_for(std::chrono::milliseconds(1));
  scenario->cut_off(leader);
  scenario->must(survivor, command::put("before", "changed"));
  scenario->must(survivor, command::revoke(kLease));
  ASSERT_EQ(scenario->member(leader).state().raft.role, raft::Role::kLeader);
  const auto read = scenario->read(leader, "before");
  const auto renewal = scenario->keep_alive(leader, kLease);
  scenario->run_for(3 * kHeartbeat);
  EXPECT_EQ(outcome(read), "pending");
  EXPECT_EQ(outcome(renewal), "pending");
  scenario->cluster.network.heal_all();
  ASSERT_TRUE(scenario->until([&] { return outcome(read) == "done" && outcome(renewal) == "done"; }));
  EXPECT_EQ(***read, "changed");
  EXPECT_EQ(***renewal, 0);
}

}  // namespace
}  // namespace sim
