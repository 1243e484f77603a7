// Users, roles and tokens under crashes, partitions and snapshots.
#include <gmock/gmock.h>

#include "auth/changes_test.h"
#include "auth/errors.h"
#include "sim/cluster_faults.h"
#include "sim/scenario.h"
#include "sim/seeds.h"

namespace sim {
namespace {

using auth::test::AuthChange;
using auth::test::change;
using std::chrono::seconds;

conclavepb::Entry as_user(const std::string& user, conclavepb::Entry entry) {
  entry.set_user(user);
  return entry;
}

conclavepb::Entry as_root(const AuthChange& step) {
  conclavepb::Entry entry;
  *entry.mutable_auth_change() = step;
  return as_user("root", entry);
}

// The error message, or "" if the command succeeded.
std::string outcome_of(Scenario& scenario, size_t node, conclavepb::Entry entry) {
  const auto answer = scenario.ask(node, std::move(entry));
  if (!scenario.until([&] { return answer->has_value(); })) return "no response";
  return **answer ? "" : (*answer)->error().message;
}

void enable_auth(Scenario& scenario, size_t node) {
  for (const AuthChange& step : auth::test::standard_setup()) ASSERT_EQ(outcome_of(scenario, node, as_root(step)), "");
}

std::string stored_auth(Scenario& scenario, size_t node) {
  return scenario.member(node).auth().state()->stored().ShortDebugString();
}

TEST(Auth, TheStateMachineDecidesInLogOrder) {
  Scenario scenario({});
  const size_t leader = scenario.await_leader();
  enable_auth(scenario, leader);
  const auto before = scenario.ask(leader, as_user("app", command::put("app/before", "1")));
  scenario.ask(leader, as_root(change(AuthChange::REVOKE_ROLE, "app", "app")));
  EXPECT_EQ(outcome_of(scenario, leader, as_user("app", command::put("app/after", "1"))),
            auth::kPermissionDenied.message);
  EXPECT_TRUE(before->value());
  EXPECT_EQ(outcome_of(scenario, leader, command::put("app/after", "1")), auth::kUserEmpty.message);

  scenario.run_for(seconds(10));  // until the members count as healthy
  conclavepb::MembershipChange removal;
  removal.set_kind(conclavepb::MembershipChange::REMOVE);
  removal.set_id(scenario.member(scenario.follower(leader)).member_id());
  removal.set_user("app");
  const auto removed = scenario.change(leader, removal);
  ASSERT_TRUE(scenario.until([&] { return removed->has_value(); }));
  EXPECT_EQ((*removed)->error().code, Code::kPermissionDenied);
  ASSERT_TRUE(scenario.await_equal());
  for (size_t node = 0; node < 3; ++node) {
    EXPECT_EQ(scenario.look(node, "app/before") + scenario.look(node, "app/after"), "1");
    EXPECT_EQ(scenario.member(node).members().size(), 3U);
  }
}

TEST(Auth, LeasesStillExpire) {
  Scenario scenario({});
  const size_t leader = scenario.await_leader();
  enable_auth(scenario, leader);
  scenario.must(leader, as_user("app", command::grant(1, 5)));
  scenario.must(leader, as_user("app", command::put("app/key", "1", 1)));
  EXPECT_TRUE(scenario.until([&] { return scenario.look(leader, "app/key").empty(); }));
}

TEST(Auth, ATokenReachesEveryMember) {
  Scenario scenario({});
  const size_t leader = scenario.await_leader();
  enable_auth(scenario, leader);
  conclavepb::Entry login = as_user("app", {});
  login.set_auth_revision(scenario.member(leader).auth().state()->revision());
  login.mutable_login()->set_token_digest(auth::Sessions::digest_of("token"));
  ASSERT_EQ(outcome_of(scenario, scenario.follower(leader), login), "");
  ASSERT_TRUE(scenario.await_equal());
  for (size_t node = 0; node < 3; ++node) EXPECT_NE(scenario.member(node).sessions().find("token"), nullptr);
  ASSERT_EQ(outcome_of(scenario, leader, as_root(change(AuthChange::CHANGE_PASSWORD, "app"))), "");
  EXPECT_EQ(outcome_of(scenario, leader, login), auth::kInvalidToken.message);
}

void issue_token(Scenario& scenario, const std::string& token) {
  const size_t leader = scenario.await_leader();
  conclavepb::Entry login = as_user("app", {});
  login.set_auth_revision(scenario.member(leader).auth().state()->revision());
  login.mutable_login()->set_token_digest(auth::Sessions::digest_of(token));
  ASSERT_EQ(outcome_of(scenario, leader, login), "");
}

TEST(Auth, TokensSurviveASnapshotAndAPowerFailureOfAllMembers) {
  for_seeds(20, [](uint64_t seed) {
    Scenario scenario({.seed = seed});
    const size_t leader = scenario.await_leader();
    const size_t lagging = scenario.follower(leader);
    enable_auth(scenario, leader);
    issue_token(scenario, "early");
    scenario.cut_off(lagging);
    issue_token(scenario, "missed");
    scenario.leave_behind(lagging);
    scenario.cluster.network.heal_all();
    ASSERT_TRUE(scenario.await_equal());
    ASSERT_GT(scenario.cluster.replacements(), 0U);
    for (size_t node = 0; node < 3; ++node) scenario.power_off(node, MemoryDisk::Loss::kRandom);
    for (size_t node = 0; node < 3; ++node) scenario.start(node);
    issue_token(scenario, "late");
    ASSERT_TRUE(scenario.await_equal());
    for (size_t node = 0; node < 3; ++node) {
      for (const char* token : {"early", "missed"})
        EXPECT_NE(scenario.member(node).sessions().find(token), nullptr) << token;
    }
  });
}

TEST(Auth, ALongerTtlRevivesNoStoredTokenEvenOnAFullDisk) {
  Scenario scenario({.nodes = 1, .options = [](member::Options& options) { options.auth_token_ttl = seconds(2); }});
  enable_auth(scenario, scenario.await_leader());
  issue_token(scenario, "expired");
  scenario.run_for(seconds(3));
  scenario.cluster.node(0).options.auth_token_ttl = seconds(3600);
  for (const bool full : {true, false, false}) {
    scenario.cluster.kill(0);
    scenario.disk(0).clear_faults();
    if (full) {
      scenario.disk(0).inject({.operation = MemoryDisk::Operation::kWrite,
                               .code = Code::kResourceExhausted,
                               .path = "data/store",
                               .repeat = true});
    }
    const Status started = scenario.cluster.start(0);
    ASSERT_TRUE(started) << started.error().message;
    EXPECT_EQ(scenario.member(0).sessions().find("expired"), nullptr);
  }
  issue_token(scenario, "fresh");
  EXPECT_NE(scenario.member(0).sessions().find("fresh"), nullptr);
}

TEST(Auth, ReachesALaggingMemberInASnapshotAndSurvivesItsRestart) {
  for_seeds(20, [](uint64_t seed) {
    Scenario scenario({.seed = seed});
    size_t leader = scenario.await_leader();
    const size_t lagging = scenario.follower(leader);
    ASSERT_EQ(outcome_of(scenario, leader, as_root(change(AuthChange::ADD_ROLE, "", "early"))), "");
    scenario.cut_off(lagging);
    ASSERT_EQ(outcome_of(scenario, leader, as_root(change(AuthChange::ADD_USER, "missed"))), "");
    scenario.leave_behind(lagging);
    leader = scenario.await_leader();
    enable_auth(scenario, leader);
    scenario.cluster.network.heal_all();
    ASSERT_TRUE(scenario.await_equal());
    ASSERT_GT(scenario.cluster.replacements(), 0U);
    EXPECT_EQ(stored_auth(scenario, lagging), stored_auth(scenario, leader));
    scenario.power_off(lagging, MemoryDisk::Loss::kRandom);
    scenario.start(lagging);
    ASSERT_TRUE(scenario.await_equal());
    EXPECT_EQ(stored_auth(scenario, lagging), stored_auth(scenario, leader));
    EXPECT_NE(scenario.member(lagging).auth().state()->user("missed"), nullptr);
  });
}

// Acknowledged users are never lost and forbidden writes never happen. The invariants compare the members' states.
TEST(Auth, HoldsUnderRandomFaults) {
  size_t acknowledged = 0;
  for_seeds(6, [&](uint64_t seed) {
    Scenario scenario({.seed = seed});
    Cluster& cluster = scenario.cluster;
    enable_auth(scenario, scenario.await_leader());
    Faults faults(cluster, Faults::some(cluster.random));
    std::vector<Answer<Result<apply::Message>>> additions;
    for (int step = 0; step < 20'000 && !cluster.stopped(); ++step) {
      cluster.step();
      if (cluster.random.below(2000) == 0) faults.act();
      if (cluster.random.below(64) == 0) faults.end_the_due();
      const size_t node = cluster.random.below(cluster.size());
      if (cluster.random.below(60) != 0 || !cluster.is_up(node)) continue;
      const std::string name = "user" + std::to_string(additions.size());
      additions.push_back(scenario.ask(node, as_root(change(AuthChange::ADD_USER, name))));
      const auto toggle = cluster.random.below(2) == 0 ? AuthChange::GRANT_ROLE : AuthChange::REVOKE_ROLE;
      scenario.ask(node, as_root(change(toggle, "app", "app")));
      scenario.ask(node, as_user("app", command::put("app/key", std::string(2000, 'v'))));
      scenario.ask(node, as_user("app", command::put("forbidden", "1")));
    }
    faults.heal();
    scenario.run_for(seconds(10));
    ASSERT_TRUE(scenario.await_equal());
    for (size_t node = 0; node < cluster.size(); ++node) {
      EXPECT_EQ(stored_auth(scenario, node), stored_auth(scenario, 0));
      EXPECT_EQ(scenario.look(node, "forbidden"), "");
    }
    const auth::StatePtr state = scenario.member(0).auth().state();
    for (size_t i = 0; i < additions.size(); ++i) {
      if (!additions[i]->has_value() || !**additions[i]) continue;
      ++acknowledged;
      EXPECT_NE(state->user("user" + std::to_string(i)), nullptr) << i;
    }
  });
  EXPECT_GT(acknowledged, 0U);
}

}  // namespace
}  // namespace sim
