// Canaries and waiting for adoption. The tests write the reports themselves, so that they decide the order of events.
#include "releases_fixture.h"

namespace conclave::rollout_test {
namespace {

using namespace std::chrono_literals;
namespace layout = internal::releases;

const ConfigMap old_values = {{"a", "old"}};
const ConfigMap new_values = {{"a", "new"}};

class ReleaseRollout : public testing::ReleasesFixture {
 protected:
  void SetUp() override { publish(old_values); }

  // The instance has the label id=<id>.
  void report(const std::string& id, layout::ReportRecord record) const {
    record.labels = {{"id", id}};
    record.accepts_canary = id != "no-canary";
    (void)client.put(keys.instance(id), encode(record)).or_throw();
  }
  void runs(const std::string& id, std::int64_t release, const ConfigMap& values) const {
    report(id, {.release = release, .digest = layout::digest_of(values)});
  }
  void rejects(const std::string& id, std::int64_t release, const ConfigMap& values) const {
    report(id, {.release = 1,
                .digest = layout::digest_of(old_values),
                .rejected = layout::Rejection{release, layout::digest_of(values), "a: too new"}});
  }
  void exits(const std::string& id) const { (void)client.del(keys.instance(id)).or_throw(); }

  // Runs `action` after the first poll.
  Rollout wait(const Released& released, std::function<void()> action = nullptr) const {
    const auto once = [&](const AdoptionCounts&) {
      if (action) std::exchange(action, nullptr)();
    };
    return releases.wait(released, {.on_progress = once}).or_throw();
  }

  std::vector<std::string> states() const {
    std::vector<std::string> list;
    for (const InstanceAdoption& one : status().instances)
      list.push_back(one.id + " " + std::string(to_string(one.state)) + (one.canary ? " canary" : ""));
    return list;
  }
};

TEST_F(ReleaseRollout, OneCanaryAtATime) {
  expect_refusal(Code::kFailedPrecondition, "no canary", [&] { return releases.promote(); });
  start_canary(new_values, {.percent = 10});
  EXPECT_EQ(live(), old_values);
  expect_refusal(Code::kFailedPrecondition, "promote or abort", [&] { return releases.publish({.set = new_values}); });
  expect_refusal(Code::kFailedPrecondition, "promote or abort", [&] { return releases.rollback(1); });
  expect_refusal(Code::kAborted, "the canary is release 2", [&] { return releases.promote(3); });
  expect_refusal(Code::kAborted, "it is live", [&] { return releases.abort(1); });
  EXPECT_FALSE(start_canary(new_values, {.percent = 50}).created);
  EXPECT_EQ(status().canary.value_or(CanaryRelease{}).selector.percent, 50);
  EXPECT_EQ(releases.abort(2, "slow").or_throw().note, "slow");
  start_canary(new_values);
  (void)releases.promote(3).or_throw();
  EXPECT_EQ(live(), new_values);
  EXPECT_EQ(history(), "3 live, 2 aborted, 1 superseded");
}

TEST_F(ReleaseRollout, PromoteRespectsDirectWritesAndTheSchema) {
  start_canary(new_values);
  const auto raced = interrupted_by([&] { put("hotfix", "1"); }).promote();
  ASSERT_FALSE(raced);
  EXPECT_EQ(raced.error().code, Code::kAborted);
  EXPECT_TRUE(status().canary.value_or(CanaryRelease{}).live_keys_changed);
  expect_refusal(Code::kAborted, "changed directly", [&] { return releases.promote(); });

  const ReleaseSchema only_old{.text = R"({"properties": {"a": {"const": "old"}}})"};
  expect_refusal(Code::kFailedPrecondition, "rejects the canary", [&] { return releases.set_schema(only_old); });
  releases.set_schema(only_old, {.force = true}).or_throw();
  expect_refusal(Code::kInvalidArgument, "release 2: a:", [&] { return releases.promote(2, {.force = true}); });
  (void)releases.remove_schema().or_throw();
  (void)releases.promote(2, {.force = true}).or_throw();
  EXPECT_EQ(live(), new_values);
}

TEST_F(ReleaseRollout, StatusJudgesEachInstanceByItsTarget) {
  for (const char* id : {"a", "b", "no-canary"}) runs(id, 1, old_values);
  start_canary(new_values);
  runs("b", 2, new_values);
  rejects("c", 2, new_values);
  EXPECT_THAT(states(),
              ::testing::ElementsAre("c rejected canary", "a pending canary", "b applied canary", "no-canary applied"));
  EXPECT_EQ(status().canary_adoption, (AdoptionCounts{.total = 3, .applied = 1, .pending = 1, .rejected = 1}));
  (void)releases.abort().or_throw();
  put("a", "direct");
  runs("a", 0, {{"a", "direct"}});
  rejects("no-canary", 0, {{"a", "direct"}});
  (void)client.put(keys.instance("future"), R"({"version": 2})").or_throw();
  EXPECT_THAT(states(),
              ::testing::ElementsAre("no-canary rejected", "b pending", "future pending", "a drifted", "c applied"));
}

TEST_F(ReleaseRollout, WaitsForEveryInstance) {
  runs("a", 1, old_values);
  runs("b", 1, old_values);
  const Released released = publish(new_values);
  runs("a", 2, new_values);
  const Rollout early = releases.wait(released, {.timeout = 0ms}).or_throw();
  EXPECT_EQ(early.outcome, RolloutOutcome::kTimedOut);
  EXPECT_EQ(early.summary, "timed out: 1 of 2 instances applied release 2, 1 pending");
  const Rollout rollout = wait(released, [&] { runs("b", 2, new_values); });
  EXPECT_EQ(rollout.outcome, RolloutOutcome::kApplied);
  EXPECT_EQ(rollout.summary, "2 of 2 instances applied release 2");
}

TEST_F(ReleaseRollout, ARejectedLiveReleaseNamesAllFailuresAndIsAborted) {
  for (const char* id : {"a", "b", "c"}) runs(id, 1, old_values);
  const Released released = publish(new_values);
  rejects("a", 2, new_values);
  const Rollout rollout = wait(released, [&] { exits("b"), runs("c", 2, new_values); });
  EXPECT_EQ(rollout.outcome, RolloutOutcome::kFailed);
  EXPECT_EQ(rollout.summary,
            "1 of 3 instances applied release 2, 1 rejected it, 1 stopped reporting; the release was aborted, and the "
            "previous values are live again");
  EXPECT_EQ(rollout.instances.at(0).reason, "a: too new");
  EXPECT_TRUE(rollout.aborted);
  EXPECT_EQ(live(), old_values);
  EXPECT_EQ(history(), "2 aborted, 1 live");
  EXPECT_EQ(releases.get(2).or_throw().release.note, "a rejected it: a: too new");
  // Programs written for 0.5.0 roll back themselves.
  EXPECT_FALSE(releases.rollback(1).or_throw().created);
  EXPECT_TRUE(releases.publish({.set = {{"a", "fixed"}}, .based_on = {.release = 1}}));
}

TEST_F(ReleaseRollout, AnAbortRestoresDirectWritesEvenAgainstTheSchema) {
  const ConfigMap drifted = {{"a", "hotfix"}, {"removed", "1"}};
  const ConfigMap next = {{"a", "new"}, {"added", "1"}};
  for (const auto& [name, value] : drifted) put(name, value);
  releases.set_schema({.text = R"({"required": ["added"]})"}, {.force = true}).or_throw();
  const Released released = releases.publish({.set = next, .replace = true}).or_throw();
  rejects("a", 2, next);
  compact();
  EXPECT_TRUE(wait(released).aborted);
  EXPECT_EQ(live(), drifted);
  EXPECT_EQ(status().drift.size(), 2u);
}

TEST_F(ReleaseRollout, ARejectedFirstReleaseLeavesNone) {
  (void)client.del(keys.base(), {.prefix = true}).or_throw();
  for (const ConfigMap& before : {old_values, ConfigMap{}}) {
    const Released released = publish(new_values);
    rejects("a", released.release.number, new_values);
    EXPECT_TRUE(wait(released).aborted);
    EXPECT_EQ(live(), before);
    EXPECT_FALSE(status().live);
    del("a");
  }
  EXPECT_EQ(history(), "2 aborted, 1 aborted");
}

TEST_F(ReleaseRollout, ARejectedPromotionOrRollbackIsAborted) {
  releases.set_retention(1).or_throw();
  start_canary(new_values);
  rejects("a", 2, new_values);
  EXPECT_TRUE(wait(releases.promote().or_throw()).aborted);
  EXPECT_TRUE(wait(releases.rollback(2).or_throw()).aborted);
  EXPECT_EQ(live(), old_values);
  EXPECT_EQ(history(), "3 aborted, 1 live");
}

TEST_F(ReleaseRollout, AnAbortNeverUndoesAnotherClientsChange) {
  const std::vector<std::function<void()>> changes = {[&] {
                                                        publish({{"b", "theirs"}});
                                                      },
                                                      [&] {
                                                        start_canary({{"b", "theirs"}});
                                                      },
                                                      [&] { put("b", "direct"); }};
  for (const auto& change : changes) {
    (void)releases.abort();
    (void)releases.publish({.set = old_values, .replace = true}).or_throw();
    const Released released = publish(new_values);
    rejects("a", released.release.number, new_values);
    Revision changed{};
    const Rollout rollout = wait(released, [&] { change(), changed = revision(); });
    EXPECT_FALSE(rollout.aborted);
    EXPECT_THAT(rollout.summary, ::testing::HasSubstr("restoring the previous values failed"));
    EXPECT_EQ(revision(), changed);
  }
}

TEST_F(ReleaseRollout, ALiveReleaseStaysUnlessItCausedARejection) {
  runs("stops", 1, old_values);
  rejects("broken", 1, old_values);
  const Released released = publish(new_values);
  rejects("broken", 2, new_values);
  exits("stops");
  EXPECT_THAT(wait(released).summary, ::testing::EndsWith("also rejected the previous values"));
  rejects("a", 2, new_values);
  EXPECT_FALSE(releases.wait(released, {.abort_on_failure = false}).or_throw().aborted);
  const Rollout repeated = wait(publish(new_values));
  EXPECT_EQ(repeated.outcome, RolloutOutcome::kFailed);
  EXPECT_EQ(history(), "2 live, 1 superseded");
}

TEST_F(ReleaseRollout, NoInstancesIsNoSuccess) {
  const Rollout unreported = releases.wait(publish(new_values), {.timeout = 0ms}).or_throw();
  EXPECT_EQ(unreported.outcome, RolloutOutcome::kNoInstances);
  runs("a", 2, new_values);
  const Rollout unselected = wait(start_canary(old_values, {.labels = {{"id", "other"}}}));
  EXPECT_EQ(unselected.outcome, RolloutOutcome::kNoInstances);
  EXPECT_EQ(unselected.summary, "release 3 was not verified: none of the 1 reporting instances is selected for it");
}

TEST_F(ReleaseRollout, ARejectionAbortsTheCanaryAtOnce) {
  runs("a", 1, old_values);
  runs("silent", 1, old_values);
  const Released released = start_canary(new_values);
  rejects("a", 2, new_values);
  EXPECT_FALSE(releases.wait(released, {.abort_on_failure = false}).or_throw().aborted);
  EXPECT_TRUE(wait(released).aborted);
  EXPECT_EQ(releases.get(2).or_throw().release.note, "a rejected it: a: too new");
  // The report about release 2 says nothing about release 3.
  EXPECT_EQ(releases.wait(start_canary(new_values), {.timeout = 0ms}).or_throw().outcome, RolloutOutcome::kTimedOut);
  EXPECT_EQ(history(), "3 canary, 2 aborted, 1 live");
}

TEST_F(ReleaseRollout, ACanaryInstanceThatCrashesAbortsIt) {
  for (const bool before_first_poll : {true, false}) {
    runs("crashes", 1, old_values);
    const Released released = start_canary(new_values);
    runs("survives", released.release.number, new_values);
    if (before_first_poll) exits("crashes");
    const Rollout rollout = wait(released, [&] { exits("crashes"); });
    EXPECT_EQ(rollout.counts, (AdoptionCounts{.total = 2, .applied = 1, .gone = 1}));
    EXPECT_TRUE(rollout.aborted);
  }
}

TEST_F(ReleaseRollout, AnotherPublisherEndsTheWait) {
  runs("a", 1, old_values);
  const Rollout replaced = wait(publish(new_values), [&] { publish({{"a", "newer"}}); });
  EXPECT_EQ(replaced.outcome, RolloutOutcome::kSuperseded);
  const Rollout aborted = wait(start_canary(old_values), [&] { (void)releases.abort(4, "no").or_throw(); });
  EXPECT_EQ(aborted.summary, "release 4 was aborted: no");
  const Rollout promoted =
      wait(start_canary(new_values), [&] { (void)releases.promote().or_throw(), runs("a", 5, new_values); });
  EXPECT_EQ(promoted.summary, "1 of 1 instances applied release 5");
}

}  // namespace
}  // namespace conclave::rollout_test
