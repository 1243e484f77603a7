// Membership operations at the edge of a quorum.
#include "sim/scenario.h"
#include "sim/seeds.h"

namespace sim {
namespace {

using conclavepb::MembershipChange;
using std::chrono::seconds;

constexpr size_t kSpare = 3;
constexpr uint64_t kFirstId = 4711;
constexpr uint64_t kSecondId = 4712;
constexpr int64_t kRevokedLease = 1;

Scenario::Setup three_and_a_spare(uint64_t seed) {
  return {.nodes = 4, .members = 3, .seed = seed, .options = [](member::Options& options) {
            options.strict_reconfig_check = false;
          }};
}

MembershipChange removal(uint64_t id) {
  MembershipChange change;
  change.set_kind(MembershipChange::REMOVE);
  change.set_id(id);
  return change;
}

void commit_change(Scenario& scenario, const MembershipChange& change) {
  scenario.run_for(seconds(1));
  const auto done = scenario.change(scenario.await_leader(), change);
  ASSERT_TRUE(scenario.until([&] { return done->has_value(); }));
  ASSERT_TRUE(**done) << (*done)->error().message;
}

void add_spare(Scenario& scenario, uint64_t id, bool learner = false) {
  MembershipChange change;
  change.set_kind(MembershipChange::ADD);
  change.set_id(id);
  change.set_is_learner(learner);
  change.add_peer_urls(scenario.cluster.node(kSpare).options.peer_urls.front());
  commit_change(scenario, change);
}

void start_spare(Scenario& scenario) {
  scenario.cluster.node(kSpare).options.join_existing = true;
  scenario.cluster.node(kSpare).joining = true;
  scenario.start(kSpare);
}

TEST(Quorum, AnAddedMemberRestoresIt) {
  for_seeds(5, [](uint64_t seed) {
    Scenario scenario(three_and_a_spare(seed));
    const size_t leader = scenario.await_leader();
    scenario.must(leader, command::put("k", "before"));
    add_spare(scenario, kFirstId);
    const size_t victim = (leader + seed) % 3;
    const uint64_t victim_id = scenario.member(victim).member_id();
    if (seed % 2 == 0) scenario.run_for(seconds(1));
    scenario.stop(victim);
    // The operator's first attempt at a repair stays uncommitted in the log.
    if (seed % 4 == 0 && victim != leader) scenario.change(leader, removal(victim_id));
    scenario.run_for(seconds(8));
    ASSERT_FALSE(scenario.cluster.leader());
    start_spare(scenario);
    ASSERT_TRUE(scenario.await_equal());
    EXPECT_EQ(scenario.look(kSpare, "k"), "before");
    scenario.must(kSpare, command::put("k", "after"));
  });
}

// The only reachable member still lists the removed id as one that has yet to start.
TEST(Quorum, ARemovedIdDoesNotReturn) {
  for_seeds(10, [](uint64_t seed) {
    Scenario scenario(three_and_a_spare(seed));
    const size_t leader = scenario.await_leader();
    const size_t stale = (leader + 1) % 3;
    const size_t third = (leader + 2) % 3;
    add_spare(scenario, kFirstId);
    ASSERT_TRUE(scenario.await_equal());
    scenario.stop(stale);
    start_spare(scenario);
    ASSERT_TRUE(scenario.await_equal());
    commit_change(scenario, removal(kFirstId));
    scenario.stop(kSpare);
    scenario.cluster.wipe(kSpare);
    scenario.invariants.is_another(kSpare);
    scenario.run_for(seconds(3));
    add_spare(scenario, kSecondId);
    scenario.run_for(seconds(1));
    scenario.stop(leader);
    scenario.stop(third);
    scenario.start(stale);
    start_spare(scenario);
    ASSERT_FALSE(scenario.until([&] { return scenario.cluster.is_up(kSpare); }, seconds(15)));
    scenario.start(third);
    ASSERT_TRUE(scenario.await_equal());
    EXPECT_EQ(scenario.member(kSpare).member_id(), kSecondId);
  });
}

TEST(Quorum, SurvivesForceNewClusterOnAFollower) {
  Scenario scenario({.nodes = 3});
  const size_t leader = scenario.await_leader();
  const size_t forced = scenario.follower(leader);
  const size_t other = scenario.follower(leader, 1);
  ASSERT_TRUE(scenario.await_equal());
  scenario.cluster.after_step = [&](size_t node, const char*) {
    if (node != forced) scenario.invariants.check(node);  // that one has a history of its own
  };
  scenario.cluster.node(forced).options.force_new_cluster = true;
  scenario.cluster.kill(forced);
  scenario.run_for(seconds(5));
  scenario.cluster.kill(leader);  // it must also hold during an election
  scenario.run_for(seconds(10));
  EXPECT_EQ(scenario.cluster.node(leader).starts, 2U);
  ASSERT_EQ(scenario.cluster.node(other).starts, 1U);
  scenario.must(other, command::put("k", "majority"));
  EXPECT_EQ(scenario.look(forced, "k"), "");
}

TEST(Quorum, AMemberThatMissedItsRemovalStops) {
  Scenario scenario(three_and_a_spare(1));
  const size_t removed = (scenario.await_leader() + 1) % 3;
  scenario.cut_off(removed);
  commit_change(scenario, removal(scenario.member(removed).member_id()));
  scenario.run_for(seconds(1));
  scenario.cluster.network.heal_all();
  ASSERT_TRUE(scenario.until([&] { return !scenario.cluster.is_up(removed); }));
  EXPECT_EQ(scenario.cluster.node(removed).machine->failure().value_or(Error{}).message, member::kErrorRemoved);
}

void write_old_state(Scenario& scenario, size_t node) {
  scenario.must(node, command::grant(kRevokedLease, 600));
  scenario.must(node, command::put("k", "old"));
}

void write_new_state(Scenario& scenario, size_t node) {
  scenario.must(node, command::put("k", "new"));
  scenario.must(node, command::revoke(kRevokedLease));
}

// Another member has acknowledged the new state, which the slowed store of `leader` lacks.
void expect_no_stale_read(Scenario& scenario, size_t leader) {
  ASSERT_EQ(scenario.look(leader, "k"), "old");
  const auto read = scenario.read(leader, "k");
  const auto ttl = scenario.keep_alive(leader, kRevokedLease);
  scenario.slow_down(leader, "apply", Machine::kStopped);
  scenario.run_for(std::chrono::milliseconds(100));
  scenario.slow_down(leader, "apply", 1);
  ASSERT_TRUE(scenario.until([&] { return read->has_value() && ttl->has_value(); }));
  EXPECT_EQ(read->value().value_or("an error"), "new");
  EXPECT_EQ(ttl->value().value_or(-1), 0);
}

TEST(Quorum, TheOnlyVoterSeesTheWritesOfALearnerThatAppliesItsPromotionFirst) {
  Scenario::Setup setup = three_and_a_spare(1);
  setup.members = 1;
  Scenario scenario(std::move(setup));
  const size_t leader = scenario.await_leader();
  write_old_state(scenario, leader);
  add_spare(scenario, kFirstId, /*learner=*/true);
  start_spare(scenario);
  ASSERT_TRUE(scenario.await_equal());
  scenario.run_for(seconds(1));

  scenario.slow_down(leader, "apply", Machine::kStopped);
  MembershipChange promotion;
  promotion.set_kind(MembershipChange::PROMOTE);
  promotion.set_id(kFirstId);
  scenario.change(leader, promotion);
  ASSERT_TRUE(scenario.until([&] { return !scenario.member(kSpare).state().raft.is_learner; }));
  write_new_state(scenario, kSpare);
  expect_no_stale_read(scenario, leader);
}

TEST(Quorum, TheLastVoterSeesTheWritesThatARemovedOneHasAcknowledged) {
  for_seeds(5, [](uint64_t seed) {
    Scenario scenario({.nodes = 2, .seed = seed, .options = three_and_a_spare(seed).options});
    const size_t leader = scenario.await_leader();
    const size_t removed = scenario.follower(leader);
    write_old_state(scenario, leader);
    ASSERT_TRUE(scenario.await_equal());

    scenario.slow_down(leader, "apply", Machine::kStopped);
    const uint64_t index = scenario.member(leader).state().raft.last_index + 1;
    scenario.change(leader, removal(scenario.member(removed).member_id()));
    ASSERT_TRUE(scenario.until([&] { return scenario.member(removed).state().raft.commit_index == index; }));
    // More than one transaction of the store takes, so that the leader applies the removal without the last write.
    for (int i = 0; i < 6; ++i) scenario.must(removed, command::put("large", std::string(1'000'000, 'x')));
    write_new_state(scenario, removed);
    scenario.slow_down(leader, "apply", 100);
    ASSERT_TRUE(scenario.until([&] { return scenario.member(leader).state().raft.applied_index >= index; }));
    expect_no_stale_read(scenario, leader);
  });
}

}  // namespace
}  // namespace sim
