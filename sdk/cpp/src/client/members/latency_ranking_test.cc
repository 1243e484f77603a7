#include "client/members/latency_ranking.h"

#include <gtest/gtest.h>

#include <array>
#include <string>
#include <utility>

namespace conclave::internal::latency_ranking_test {
namespace {

using namespace std::chrono_literals;
using Time = std::chrono::milliseconds;

constexpr Time kHangs = Time::max();

// A client that makes one call after the other, and begins with member 0.
class Caller {
 public:
  // Returns the members that it moved to.
  std::string run(Time time, const std::array<Time, 3>& latencies) {
    std::string moves;
    for (const TimePoint end = now + time; now < end;) {
      if (latencies.at(member_) == kHangs) member_ = 0;  // a copy succeeds there
      const TimePoint sent_at = now;
      now += latencies.at(member_);
      const std::size_t next = ranking.record({member_, writes, sent_at}, now, healthy, 0).move_to.value_or(member_);
      if (std::exchange(member_, next) != next) moves += std::to_string(next);
    }
    return moves;
  }

  LatencyRanking ranking;
  TimePoint now{1h};
  std::uint64_t healthy = 0b111;
  bool writes = true;

 private:
  std::size_t member_ = 0;
};

TEST(LatencyRanking, IgnoresDifferencesBetweenFastMembersAndOnePause) {
  Caller caller;
  EXPECT_EQ(caller.run(1min, {40ms, 1ms, 1ms}), "");
  EXPECT_EQ(caller.run(1s, {300ms, 1ms, 1ms}), "");
  EXPECT_EQ(caller.run(1min, {10ms, 1ms, 1ms}), "");
}

TEST(LatencyRanking, LeavesASlowMemberAndAvoidsItForTenMinutes) {
  Caller caller;
  EXPECT_EQ(caller.run(4s, {200ms, 3ms, 3ms}), "1");
  EXPECT_EQ(caller.run(9min, {200ms, 3ms, 3ms}), "");
  EXPECT_TRUE(caller.ranking.avoids(0, caller.now));
  EXPECT_FALSE(caller.ranking.avoids(2, caller.now));
  EXPECT_FALSE(caller.ranking.avoids(0, caller.now + 1min));
}

TEST(LatencyRanking, PassesOverASecondSlowMemberAndAFailedOne) {
  EXPECT_EQ(Caller().run(1min, {200ms, 150ms, 3ms}), "12");
  Caller caller;
  caller.healthy = 0b101;
  EXPECT_EQ(caller.run(1min, {200ms, 3ms, 3ms}), "2");
}

TEST(LatencyRanking, ReturnsIfAllAreSlowAndComparesAgainAfterAMinuteOrAChange) {
  Caller caller;
  EXPECT_EQ(caller.run(1min, {200ms, 100ms, 300ms}), "120");
  EXPECT_FALSE(caller.ranking.avoids(0, caller.now));
  EXPECT_EQ(caller.run(20s, {200ms, 100ms, 300ms}), "120");
  EXPECT_EQ(caller.run(100s, {200ms, 100ms, 300ms}), "");  // the interval has doubled
  EXPECT_EQ(caller.run(10s, {700ms, 100ms, 300ms}), "121");
}

TEST(LatencyRanking, AvoidsAMemberThatRespondsToNoCall) {
  Caller caller;
  EXPECT_EQ(caller.run(30s, {60ms, kHangs, 60ms}), "120");
  EXPECT_EQ(caller.run(9min, {60ms, kHangs, 60ms}), "202020");
}

TEST(LatencyRanking, DoesNotTakeFastReadsForAFasterMember) {
  Caller caller;
  std::string moves;
  for (int i = 0; i < 20; ++i, caller.writes = !caller.writes) {
    const Time latency = caller.writes ? 200ms : 2ms;
    moves += caller.run(3s, {latency, latency, latency});
  }
  EXPECT_EQ(moves, "120");
}

}  // namespace
}  // namespace conclave::internal::latency_ranking_test
