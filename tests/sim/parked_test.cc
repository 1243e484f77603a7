// Writes that come while nobody leads: they wait for a leader, as with etcd, and whoever gave up meanwhile is left out.
#include "member/runtime/options.h"
#include "sim/scenario.h"

namespace sim {
namespace {

using std::chrono::seconds;

class ParkedWrites : public testing::Test {
 protected:
  // Stops all others, until one member knows that nobody leads.
  void lose_leader() {
    left = scenario.follower(scenario.await_leader());
    for (size_t i = 0; i < scenario.cluster.size(); ++i) {
      if (i != left) scenario.stop(i);
    }
    ASSERT_TRUE(scenario.until([this] { return scenario.member(left).state().raft.leader == raft::kNobody; }));
  }
  void find_leader() {
    for (size_t i = 0; i < scenario.cluster.size(); ++i) {
      if (i != left) scenario.start(i);
    }
    scenario.await_leader();
    ASSERT_TRUE(scenario.await_equal());
  }
  static std::string error_of(const Answer<Result<apply::Message>>& answer) {
    if (!answer->has_value()) return "no answer";
    return **answer ? "done" : (*answer)->error().message;
  }

  Scenario scenario{{}};
  size_t left = 0;
};

TEST_F(ParkedWrites, HappenInTheirOrderOnceSomebodyLeads) {
  lose_leader();
  std::vector<Answer<Result<apply::Message>>> answers;
  for (const char* value : {"1", "2", "3"}) answers.push_back(scenario.ask(left, command::put("k", value)));
  answers.push_back(scenario.ask(left, command::grant(77, 60)));
  answers.push_back(scenario.ask(left, command::compaction(2)));
  conclavepb::MembershipChange url;
  url.set_kind(conclavepb::MembershipChange::UPDATE);
  url.set_id(scenario.member(left).member_id());
  url.add_peer_urls(scenario.cluster.node(left).options.peer_urls.at(0));
  const auto changed = scenario.change(left, url);
  scenario.run_for(seconds(1));
  for (const auto& answer : answers) EXPECT_EQ(error_of(answer), "no answer");
  EXPECT_FALSE(changed->has_value());
  find_leader();
  for (const auto& answer : answers) EXPECT_EQ(error_of(answer), "done");
  ASSERT_TRUE(changed->has_value());
  EXPECT_TRUE(**changed) << (*changed)->error().message;
  EXPECT_EQ(scenario.look(left, "k"), "3");
}

TEST_F(ParkedWrites, NeverHappenOnceTheirClientGaveUp) {
  lose_leader();
  bool wanted = true;
  const auto given_up = scenario.ask(left, command::put("given up", "x"), [&wanted] { return wanted; });
  const auto other = scenario.ask(left, command::put("other", "x"));
  scenario.run_for(seconds(1));
  wanted = false;
  find_leader();
  EXPECT_EQ(error_of(given_up), member::kErrorCancelled);
  EXPECT_EQ(error_of(other), "done");
  EXPECT_EQ(scenario.look(left, "given up"), "");
}

TEST_F(ParkedWrites, NeverHappenAfterTheirTime) {
  lose_leader();
  const auto late = scenario.ask(left, command::put("late", "x"));
  scenario.run_for(scenario.cluster.node(left).options.request_timeout() + seconds(1));
  EXPECT_EQ(error_of(late), member::kErrorDeadline);
  find_leader();
  EXPECT_EQ(scenario.look(left, "late"), "");
}

TEST_F(ParkedWrites, HearThatTheirMemberStops) {
  lose_leader();
  const auto write = scenario.ask(left, command::put("k", "x"));
  const auto read = scenario.read(left, "k");
  const auto renewal = scenario.keep_alive(left, 7);
  scenario.run_for(seconds(1));
  EXPECT_EQ(error_of(write), "no answer");
  scenario.member(left).refuse();
  scenario.run_for(seconds(1));
  EXPECT_EQ(error_of(write), member::kErrorStopped);
  EXPECT_EQ(error_of(scenario.ask(left, command::put("k", "x"))), member::kErrorStopped) << "nobody serves it any more";
  ASSERT_TRUE(read->has_value());
  EXPECT_EQ((*read)->error().message, member::kErrorStopped);
  ASSERT_TRUE(renewal->has_value());
  EXPECT_EQ((*renewal)->error().message, member::kErrorStopped);
}

// They wait there until its leadership is confirmed. The member that was asked is fine, and asks again.
TEST_F(ParkedWrites, KeepalivesOfOtherMembersDoNotHearThatTheLeaderStops) {
  const size_t leader = scenario.await_leader();
  scenario.must(leader, command::grant(7, 60));
  ASSERT_TRUE(scenario.await_equal());
  for (int steps = 0; steps < 60; ++steps) {
    const auto renewal = scenario.keep_alive(scenario.follower(leader), 7);
    for (int step = 0; step < steps; ++step) scenario.cluster.step();
    scenario.member(leader).refuse();
    ASSERT_TRUE(scenario.until([&] { return renewal->has_value(); })) << steps;
    EXPECT_TRUE(**renewal) << steps << ": " << (*renewal)->error().message;
  }
}

// Those of the other members reach a leader that hands over, or one that did, which refuses them.
TEST_F(ParkedWrites, SeeNothingOfATransferOfLeadership) {
  std::vector<Answer<Result<apply::Message>>> answers;
  for (int round = 0; round < 20; ++round) {
    const size_t leader = scenario.await_leader();
    const uint64_t to = scenario.member(scenario.follower(leader, round % 2)).member_id();
    scenario.member(leader).transfer_leadership(to, [](const Status&) {});
    for (int i = 0; i < 30; ++i) {
      const size_t node = scenario.cluster.random.below(scenario.cluster.size());
      answers.push_back(scenario.ask(node, command::put("k" + std::to_string(answers.size()), "x")));
      for (int step = 0; step < 5; ++step) scenario.cluster.step();
    }
    ASSERT_TRUE(scenario.await_equal());
  }
  EXPECT_GT(scenario.invariants.leaders(), 10U);
  const auto reader = scenario.member(0).reader();
  for (size_t i = 0; i < answers.size(); ++i) {
    EXPECT_EQ(error_of(answers[i]), "done") << i;
    const auto found = reader->get("k" + std::to_string(i), 0);
    ASSERT_TRUE(found && *found) << i;
    EXPECT_EQ((*found)->version, 1) << "it happened twice";
  }
}

}  // namespace
}  // namespace sim
