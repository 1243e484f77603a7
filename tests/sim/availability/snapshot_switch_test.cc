// A follower installs a snapshot while it serves clients.
#include "sim/scenario.h"
#include "sim/seeds.h"

namespace sim {
namespace {

size_t generations_on_disk(Scenario& scenario, size_t node) {
  return scenario.disk(node).list("data/store").value().size();
}

void heal_and_install(Scenario& scenario) {
  const uint64_t before = scenario.cluster.replacements();
  scenario.cluster.network.heal_all();
  ASSERT_TRUE(scenario.until([&] { return scenario.cluster.replacements() > before; }));
}

TEST(SnapshotSwitch, KeepsWatchesAndWaitingReadsAndReplacesLeases) {
  for_seeds(5, [](uint64_t seed) {
    Scenario scenario({.seed = seed});
    const size_t leader = scenario.await_leader();
    const size_t lagging = scenario.follower(leader);
    scenario.must(leader, command::grant(1, 1000));
    ASSERT_TRUE(scenario.await_equal());
    WatchClient& watch = scenario.watch({});
    watch.connect(lagging);
    scenario.cut_off(lagging);
    scenario.must(leader, command::revoke(1));
    scenario.must(leader, command::grant(2, 1000));
    scenario.must(leader, command::put("key", "new", 2));
    const int64_t last = scenario.leave_behind(lagging);
    const auto read = scenario.read(lagging, "key");

    heal_and_install(scenario);
    ASSERT_TRUE(watch.is_connected());
    ASSERT_TRUE(scenario.until([&] { return watch.read(), watch.has_heard(last) && read->has_value(); }));
    EXPECT_EQ((*read)->value_or("failed"), "new");
    EXPECT_FALSE(scenario.member(lagging).leases().find(1));
    EXPECT_EQ(scenario.member(lagging).leases().keys(2), std::vector<Bytes>{"key"});
    EXPECT_EQ(scenario.cluster.node(lagging).starts, 1U);
    scenario.check_watches(true);
  });
}

TEST(SnapshotSwitch, AnOpenReaderKeepsThePreviousGeneration) {
  Scenario scenario({});
  const size_t leader = scenario.await_leader();
  const size_t lagging = scenario.follower(leader);
  scenario.must(leader, command::put("key", "old"));
  ASSERT_TRUE(scenario.await_equal());
  scenario.cut_off(lagging);
  scenario.must(leader, command::compaction(scenario.must(leader, command::put("key", "new")), true));
  scenario.leave_behind(lagging);
  auto reader = scenario.member(lagging).reader();

  heal_and_install(scenario);
  scenario.run_for(std::chrono::seconds(1));
  EXPECT_EQ(scenario.look(lagging, "key"), "new");
  EXPECT_EQ(reader->get("key", 0).value()->value, "old");
  EXPECT_EQ(generations_on_disk(scenario, lagging), 2U);
  reader.reset();
  EXPECT_TRUE(scenario.until([&] { return generations_on_disk(scenario, lagging) == 1; }));
}

TEST(SnapshotSwitch, WaitsForSpaceToWriteCurrent) {
  Scenario scenario({});
  const size_t lagging = scenario.follower(scenario.await_leader());
  scenario.cut_off(lagging);
  scenario.leave_behind(lagging);
  scenario.disk(lagging).inject({.operation = MemoryDisk::Operation::kWrite,
                                 .code = Code::kResourceExhausted,
                                 .path = "CURRENT",
                                 .repeat = true});
  scenario.cluster.network.heal_all();
  ASSERT_TRUE(scenario.until([&] { return scenario.member(lagging).state().out_of_space; }));
  EXPECT_EQ(scenario.write(lagging, command::put("key", "value")).error(),
            (Error{Code::kUnavailable, member::kErrorDiskFullRejected}));
  scenario.fill(10, 100);
  EXPECT_EQ(scenario.cluster.replacements(), 0U);

  scenario.disk(lagging).clear_faults();
  EXPECT_TRUE(scenario.await_equal());
  EXPECT_EQ(scenario.cluster.replacements(), 1U);
  EXPECT_EQ(scenario.cluster.node(lagging).starts, 1U);
}

}  // namespace
}  // namespace sim
