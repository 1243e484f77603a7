// When the NOSPACE alarm clears itself, and when it stays.
#include "sim/unattended/support.h"

namespace sim {
namespace {

using etcdserverpb::AlarmRequest;
using etcdserverpb::NOSPACE;
using std::chrono::seconds;

constexpr int64_t kSmallQuota = 400'000;

class SpaceAlarm : public testing::Test {
 protected:
  // Only member 0 has a small quota.
  void begin(size_t nodes) {
    scenario_.emplace(Scenario::Setup{.nodes = nodes, .options = [](member::Options& options) {
                                        if (options.name == "m0") options.quota_bytes = kSmallQuota;
                                        options.strict_reconfig_check = false;
                                      }});
    scenario().await_leader();
    ASSERT_TRUE(scenario().await_equal());
    id_ = scenario().member(0).member_id();
  }
  void use_up() {
    for (int i = 0; i < 100 && scenario().write(0, command::put("k" + std::to_string(i), std::string(10'000, 'x')));) {
      ++i;
    }
    ASSERT_TRUE(has_alarm(scenario(), 0, id_, NOSPACE));
  }
  void free(const std::string& key, const std::string& end) {
    scenario().must(0, command::erase(key, end));
    scenario().must(0, command::compaction(scenario().published(0).revision, true));
  }
  bool clears(size_t node = 0, seconds within = seconds(5)) {
    return scenario().until([&] { return !has_alarm(scenario(), node, id_, NOSPACE); }, within);
  }
  Scenario& scenario() { return scenario_.value(); }  // NOLINT(bugprone-unchecked-optional-access): set by begin()

  std::optional<Scenario> scenario_;
  uint64_t id_ = 0;
};

TEST_F(SpaceAlarm, ClearsOnceATenthIsFree) {
  begin(1);
  use_up();
  free("k0", "");
  EXPECT_FALSE(clears(0, seconds(70))) << "room for one more write is not enough";
  free("k", "l");
  ASSERT_TRUE(clears());
  scenario().must(0, command::put("k", "v"));
}

TEST_F(SpaceAlarm, ClearsAfterARestartWithALargerQuota) {
  begin(1);
  use_up();
  scenario().stop(0);
  scenario().cluster.node(0).options.quota_bytes *= 2;
  start_and_wait(scenario(), 0);
  ASSERT_TRUE(has_alarm(scenario(), 0, id_, NOSPACE));
  EXPECT_TRUE(clears());
}

TEST_F(SpaceAlarm, StaysWhileALargeWriteIsRetried) {
  begin(1);
  for (int i = 0; i < 3; ++i) {
    ASSERT_FALSE(scenario().write(0, command::put("k", std::string(kSmallQuota, 'x'))));
    ASSERT_FALSE(clears(0, seconds(40)));
  }
  EXPECT_TRUE(clears(0, seconds(30)));
}

TEST_F(SpaceAlarm, StaysIfAnOperatorActivatedIt) {
  begin(1);
  use_up();
  scenario().must(0, alarm_command(AlarmRequest::ACTIVATE, id_, NOSPACE));
  free("k", "l");
  scenario().stop(0);
  start_and_wait(scenario(), 0);
  EXPECT_FALSE(clears());
}

TEST_F(SpaceAlarm, GoesWithARemovedMember) {
  begin(3);
  use_up();
  scenario().must(0, alarm_command(AlarmRequest::ACTIVATE, id_, etcdserverpb::CORRUPT));
  ASSERT_TRUE(scenario().await_equal());
  scenario().stop(0);
  EXPECT_FALSE(clears(1)) << "the others cannot judge its space";
  remove_member(scenario(), 1, id_);
  EXPECT_TRUE(clears(1));
  scenario().run_for(seconds(1));
  EXPECT_TRUE(has_alarm(scenario(), 1, id_, etcdserverpb::CORRUPT)) << "an operator's alarm stays";
}

}  // namespace
}  // namespace sim
