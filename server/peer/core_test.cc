#include "peer/core.h"

#include <gtest/gtest.h>

namespace peer {
namespace {

TEST(Roster, RemovedGoesBeforePeer) {
  Roster roster;
  EXPECT_EQ(roster.of(1, 0), Roster::Standing::kStranger);
  roster.set({{1, 0}, {2, 0}}, {2, 3});
  EXPECT_EQ(roster.of(1, 0), Roster::Standing::kPeer);
  EXPECT_EQ(roster.of(2, 0), Roster::Standing::kRemoved);
  EXPECT_EQ(roster.of(3, 0), Roster::Standing::kRemoved);
  EXPECT_EQ(roster.of(4, 0), Roster::Standing::kStranger);
}

TEST(Timing, NoticesADeadPeerWithinAboutAnElectionTimeout) {
  for (const Milliseconds election : {kElectionTimeoutMin, Milliseconds(1000), Milliseconds(10'000)}) {
    const Timing timing({.election_timeout = election});
    EXPECT_LE(timing.control_dead + timing.tick, election + election / 2);
    EXPECT_LT(timing.control_ping + timing.tick, timing.control_dead) << "a ping and its pong fit in";
  }
  EXPECT_EQ(Timing({.election_timeout = Milliseconds(10)}).control_dead, kElectionTimeoutMin);
}

}  // namespace
}  // namespace peer
