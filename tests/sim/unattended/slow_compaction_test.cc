// Compaction of rows that are not in any cache.
#include "sim/scenario.h"

namespace sim {
namespace {

using std::chrono::milliseconds;

TEST(SlowCompaction, AWriteWaitsForFewDatabaseReads) {
  Scenario scenario({.nodes = 1});
  scenario.fill(600, 3000);
  const int64_t revision = scenario.fill(600, 10);
  scenario.stop(0);
  scenario.start(0);
  scenario.await_leader();
  scenario.cluster.node(0).machine->disk_speed = {.slow_sync_us = 500, .database_read_us = 6000};

  const auto compacted = scenario.ask(0, command::compaction(revision, true));
  int puts = 0;
  for (; !compacted->has_value() && !HasFailure(); ++puts) {
    const auto begin = scenario.cluster.clock.monotonic();
    scenario.must(0, command::put("key", "value"));
    EXPECT_LT(scenario.cluster.clock.monotonic() - begin, milliseconds(100));
  }
  ASSERT_TRUE(compacted->has_value());
  EXPECT_TRUE(**compacted);
  EXPECT_GT(puts, 20);
}

}  // namespace
}  // namespace sim
