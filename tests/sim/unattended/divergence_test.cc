// Members whose data differs: detection, quarantine and repair.
#include "sim/seeds.h"
#include "sim/unattended/support.h"

namespace sim {
namespace {

using etcdserverpb::AlarmRequest;
using etcdserverpb::CORRUPT;
using std::chrono::seconds;
using AtStart = member::RowChecks::AtStart;

Scenario::Setup with_checks(member::RowChecks checks, uint64_t seed = 1, size_t nodes = 3) {
  return {.nodes = nodes, .seed = seed, .options = [checks](member::Options& options) {
            options.row_checks = checks;
            options.strict_reconfig_check = false;
          }};
}

member::Integrity integrity_of(Scenario& scenario, size_t node) { return scenario.member(node).state().integrity; }

// Until the others know of it and one of them leads. It must be the only one that stops serving.
void await_quarantine(Scenario& scenario, size_t node) {
  const uint64_t id = scenario.member(node).member_id();
  ASSERT_TRUE(scenario.until([&] {
    for (size_t i = 0; i < scenario.cluster.size(); ++i) {
      if (!has_alarm(scenario, i, id, apply::kDivergedAlarm)) return false;
    }
    return integrity_of(scenario, node).diverged && scenario.ready_leader().value_or(node) != node;
  }));
  for (size_t i = 0; i < scenario.cluster.size(); ++i) {
    EXPECT_EQ(scenario.member(i).serving().has_value(), i != node);
    EXPECT_EQ(scenario.member(i).alarms().size(), 1U);
  }
}

TEST(Divergence, AFollowerIsQuarantinedUntilItIsRemoved) {
  for_seeds(20, [](uint64_t seed) {
    Scenario scenario(with_checks({}, seed));
    const size_t leader = scenario.await_leader();
    const size_t bad = scenario.follower(leader);
    const size_t good = scenario.follower(leader, 1);
    const uint64_t id = scenario.member(bad).member_id();
    const int64_t overwritten = scenario.must(leader, command::put("k", "old"));
    scenario.must(leader, command::put("k", "new"));
    alter_row(scenario, bad, overwritten);  // only history differs
    ASSERT_NO_FATAL_FAILURE(await_quarantine(scenario, bad));
    scenario.must(good, command::put("k", "the majority writes"));
    EXPECT_FALSE(scenario.read(bad, "k")->value_or(""));
    Result<member::SavedStreamPtr> saved;
    scenario.member(bad).save([&saved](const auto& result) { saved = result; });
    EXPECT_FALSE(saved);

    const auto listed = scenario.ask(good, alarm_command(AlarmRequest::GET, 0, CORRUPT));
    ASSERT_TRUE(scenario.until([&] { return listed->has_value(); }));
    const auto& alarms = static_cast<const etcdserverpb::AlarmResponse&>(*(*listed)->value()).alarms();
    EXPECT_TRUE(apply::contains({alarms.begin(), alarms.end()}, id, CORRUPT));

    scenario.stop(bad);
    start_and_wait(scenario, bad);
    EXPECT_FALSE(scenario.member(bad).serving()) << "before it has heard of any peer";
    scenario.must(good, alarm_command(AlarmRequest::DEACTIVATE, id, CORRUPT));
    EXPECT_TRUE(scenario.member(good).alarms().empty());
    ASSERT_NO_FATAL_FAILURE(await_quarantine(scenario, bad));

    remove_member(scenario, good, id);
    EXPECT_TRUE(scenario.until([&] { return scenario.member(good).alarms().empty(); }));
  });
}

TEST(Divergence, ALeaderIsFoundUnderLoadAndStepsDown) {
  for_seeds(20, [](uint64_t seed) {
    Scenario scenario(with_checks({.at_start = AtStart::kOff}, seed));
    const size_t first = scenario.await_leader();
    const size_t bad = scenario.follower(first);
    alter_row(scenario, bad, scenario.must(first, command::put("k", "v")));
    ASSERT_TRUE(scenario.await_equal());
    scenario.member(first).transfer_leadership(scenario.member(bad).member_id(), [](const Status&) {});
    ASSERT_TRUE(scenario.until([&] { return scenario.ready_leader() == bad; }));
    scenario.run_for(seconds(3));
    ASSERT_TRUE(scenario.member(bad).serving()) << "no scan reads the row";
    scenario.must(first, command::erase("k"));  // subtracts the altered row from the incremental hash
    for (int i = 0; i < 300 && scenario.member(bad).serving(); ++i) {
      scenario.ask(first, command::put("load", "x"));
      scenario.run_for(std::chrono::milliseconds(20));
    }
    ASSERT_FALSE(scenario.member(bad).serving());
    ASSERT_NO_FATAL_FAILURE(await_quarantine(scenario, bad));

    scenario.run_for(seconds(1));  // the alarm reaches the Raft core through housekeeping
    const size_t next = scenario.await_leader();
    Status moved;
    scenario.member(next).transfer_leadership(scenario.member(bad).member_id(), [&](const Status& s) { moved = s; });
    ASSERT_TRUE(scenario.until([&] { return !moved; }));
    EXPECT_EQ(moved.error().message, "etcdserver: bad leader transferee");
    ASSERT_TRUE(scenario.await_equal());
    scenario.stop(next);
    const size_t last = 3 - next - bad;
    ASSERT_TRUE(scenario.until([&] { return scenario.ready_leader().has_value(); }));
    EXPECT_EQ(scenario.ready_leader(), last);
    scenario.must(last, command::put("k", "it still counts for the quorum"));
  });
}

TEST(Divergence, TheLongestLogIsPassedOn) {
  Scenario scenario(with_checks({}));
  const size_t leader = scenario.await_leader();
  const size_t bad = scenario.follower(leader);
  const size_t behind = scenario.follower(leader, 1);
  alter_row(scenario, bad, scenario.must(leader, command::put("k", "v")));
  ASSERT_NO_FATAL_FAILURE(await_quarantine(scenario, bad));
  scenario.cut_off(behind);
  scenario.must(leader, command::put("k", "acknowledged"));
  scenario.stop(leader);
  scenario.cluster.network.heal_all();
  ASSERT_TRUE(scenario.until([&] { return scenario.ready_leader() == behind; }));
  EXPECT_EQ(scenario.look(behind, "k"), "acknowledged");
}

TEST(Divergence, TwoMembersStopWritingUntilOneIsRemoved) {
  Scenario scenario(with_checks({}, 1, 2));
  const size_t good = scenario.await_leader();
  const size_t bad = 1 - good;
  alter_row(scenario, bad, scenario.must(good, command::put("k", "v")));
  ASSERT_TRUE(scenario.until([&] { return has_alarm(scenario, good, 0, CORRUPT); }));
  EXPECT_FALSE(integrity_of(scenario, good).diverged || integrity_of(scenario, bad).diverged);
  scenario.stop(bad);
  scenario.stop(good);
  start_and_wait(scenario, bad);
  start_and_wait(scenario, good);
  EXPECT_FALSE(scenario.until([&] { return !has_alarm(scenario, good, 0, CORRUPT); }, seconds(10)));
  EXPECT_EQ(scenario.write(good, command::put("k", "w")).error().message, apply::kErrorCorrupt);
  remove_member(scenario, good, scenario.member(bad).member_id());
  ASSERT_TRUE(scenario.until([&] { return scenario.member(good).alarms().empty(); }));
  scenario.must(good, command::put("k", "w"));
}

TEST(Divergence, AReturningVoterDecides) {
  Scenario scenario(with_checks({.at_start = AtStart::kOff, .interval = seconds(2)}));
  const size_t good = scenario.await_leader();
  const size_t bad = scenario.follower(good);
  const size_t absent = scenario.follower(good, 1);
  const int64_t revision = scenario.must(good, command::put("k", "v"));
  scenario.stop(absent);
  alter_row(scenario, bad, revision);
  ASSERT_TRUE(scenario.until([&] { return has_alarm(scenario, good, 0, CORRUPT); }));
  start_and_wait(scenario, absent);
  ASSERT_TRUE(scenario.until([&] { return !has_alarm(scenario, good, 0, CORRUPT); }));
  ASSERT_TRUE(scenario.await_equal());
  await_quarantine(scenario, bad);
}

TEST(Divergence, ACompactionTriggersTheCheck) {
  Scenario scenario(with_checks({.at_start = AtStart::kOff, .compaction_interval = seconds(1)}));
  const size_t leader = scenario.await_leader();
  const size_t bad = scenario.follower(leader);
  alter_row(scenario, bad, scenario.must(leader, command::put("k", "v")));
  scenario.run_for(seconds(5));
  ASSERT_TRUE(scenario.member(bad).serving());
  scenario.must(leader, command::compaction(scenario.must(leader, command::put("other", "v"))));
  await_quarantine(scenario, bad);
}

TEST(Divergence, TheInitialCheckHoldsClientsBack) {
  Scenario scenario(with_checks({.at_start = AtStart::kBeforeServing}));
  const size_t leader = scenario.await_leader();
  const size_t bad = scenario.follower(leader);
  const int64_t revision = scenario.must(leader, command::put("k", "v"));
  ASSERT_TRUE(scenario.await_equal());
  scenario.stop(bad);
  start_and_wait(scenario, bad);
  EXPECT_FALSE(scenario.member(bad).serving());
  ASSERT_TRUE(scenario.until([&] { return scenario.member(bad).serving().has_value(); }));
  EXPECT_EQ(integrity_of(scenario, bad).verified_revision, revision);

  scenario.cut_off(bad);
  scenario.stop(bad);
  start_and_wait(scenario, bad);
  EXPECT_TRUE(scenario.until([&] { return scenario.member(bad).serving().has_value(); })) << "the wait is bounded";
  scenario.cluster.network.heal_all();

  alter_row(scenario, bad, revision);
  EXPECT_FALSE(scenario.until([&] { return scenario.member(bad).serving().has_value(); }, seconds(10)));
  await_quarantine(scenario, bad);
}

TEST(Divergence, AnOperatorsAlarmIsLeftAlone) {
  Scenario scenario({.nodes = 3});
  const size_t leader = scenario.await_leader();
  const int64_t revision = scenario.must(leader, command::put("k", "v"));
  scenario.must(leader, alarm_command(AlarmRequest::ACTIVATE, 0, CORRUPT));
  scenario.run_for(seconds(5));
  EXPECT_EQ(integrity_of(scenario, leader).verified_revision, revision);
  EXPECT_TRUE(has_alarm(scenario, leader, 0, CORRUPT));
  EXPECT_FALSE(scenario.write(leader, alarm_command(AlarmRequest::ACTIVATE, 1, apply::kDivergedAlarm)));
}

}  // namespace
}  // namespace sim
