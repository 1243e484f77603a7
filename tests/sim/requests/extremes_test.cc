// Extreme requests whose effects need several members. tests/security/extremes_test.py covers every request field.
#include "sim/scenario.h"

namespace sim {
namespace {

TEST(Extremes, ALaggingMemberReceivesAnyLeaseId) {
  Scenario scenario({});
  const size_t leader = scenario.await_leader();
  const size_t lagging = scenario.follower(leader);
  scenario.stop(lagging);
  for (const int64_t id : {INT64_MIN, INT64_MAX}) {
    scenario.must(leader, command::grant(id, lease::kTtlMaxSeconds));
    scenario.must(leader, command::put(std::to_string(id), "v", id));
  }
  scenario.leave_behind(lagging);
  scenario.start(lagging);
  ASSERT_TRUE(scenario.await_equal());
  EXPECT_GT(scenario.cluster.replacements(), 0U);
  EXPECT_EQ(scenario.member(lagging).leases().key_count(INT64_MIN), 1U);
  EXPECT_EQ(difference(scenario.member(leader), scenario.member(lagging)), "");
}

TEST(Extremes, TooManyWaitingReadsAreRefused) {
  size_t responses = 0;
  size_t refusals = 0;
  Scenario scenario({});
  const size_t node = scenario.follower(scenario.await_leader());
  ASSERT_TRUE(scenario.await_equal());
  // Only the Raft loop runs. It queues a refusal for each read beyond its own limit, until the read stage is full.
  member::Stage& loop = *scenario.member(node).stages().front();
  constexpr size_t kReads = 2 * member::kCallsWaitingMax + 1000;
  for (size_t i = 1; i <= kReads; ++i) {
    scenario.member(node).linearize([&](const Status& status) {
      ++responses;
      if (!status && status.error().message == member::kErrorTooManyRequests) ++refusals;
    });
    if (i % 1000 == 0) loop.step();
  }
  EXPECT_EQ(refusals, 1000U);
  EXPECT_TRUE(scenario.until([&] { return responses == kReads; }));
}

}  // namespace
}  // namespace sim
