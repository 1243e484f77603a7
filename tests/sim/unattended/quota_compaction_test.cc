// --auto-compaction-before-quota.
#include <deque>
#include <set>

#include "sim/unattended/support.h"

namespace sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class QuotaCompaction : public testing::Test {
 protected:
  static constexpr int kQuota = 2'000'000;
  static constexpr int kValueBytes = 8'000;
  static constexpr int kPutsPerQuota = kQuota / kValueBytes;

  void begin(
      size_t nodes, const std::function<void(member::Options&)>& adjust = [](member::Options&) {}) {
    scenario_ =
        std::make_unique<Scenario>(Scenario::Setup{.nodes = nodes, .options = [adjust](member::Options& options) {
                                                     options.quota_bytes = kQuota;
                                                     adjust(options);
                                                   }});
    node_ = scenario_->await_leader();
  }
  void restart(size_t node, bool enabled, int64_t quota = kQuota) {
    scenario_->stop(node);
    scenario_->cluster.node(node).options.compact_before_quota = enabled;
    scenario_->cluster.node(node).options.quota_bytes = quota;
    start_and_wait(*scenario_, node);
    node_ = scenario_->await_leader();
  }
  bool put(const std::string& key, size_t bytes = kValueBytes) {
    const bool written = scenario_->write(node_, command::put(key, std::string(bytes, 'x'))).has_value();
    scenario_->run_for(milliseconds(25));
    if (compacted() > 0) {
      compactions_.insert(compacted());
      fewest_kept_ = std::min(fewest_kept_, scenario_->published(node_).revision - compacted());
    }
    return written;
  }
  bool overwrite(int count, size_t bytes = kValueBytes) {
    for (int i = 0; i < count; ++i) {
      if (!put("hot", bytes)) return false;
    }
    return true;
  }
  void fill_with_live_keys(int percent) {
    for (int i = 0; used_percent() < percent; ++i) ASSERT_TRUE(put("live/" + std::to_string(i)));
  }
  bool alarm_clears() {
    return scenario_->until([&] { return scenario_->member(node_).alarms().empty(); }, seconds(10));
  }
  int64_t used_percent() { return scenario_->member(node_).state().store.size_in_use_bytes * 100 / kQuota; }
  int64_t compacted() { return scenario_->published(node_).compacted; }

  std::unique_ptr<Scenario> scenario_;
  size_t node_ = 0;
  std::set<int64_t> compactions_;
  int64_t fewest_kept_ = INT64_MAX;
};

TEST_F(QuotaCompaction, KeepsALargeDeleteUntilItsSpaceIsNeeded) {
  for (const bool key_by_key : {false, true}) {
    begin(1);
    ASSERT_TRUE(overwrite(kPutsPerQuota / 10));
    fill_with_live_keys(77);
    for (int i = 0; key_by_key && i < kPutsPerQuota; ++i) {
      scenario_->must(node_, command::erase("live/" + std::to_string(i)));
      scenario_->run_for(milliseconds(25));
    }
    scenario_->must(node_, command::erase("live/", "live0"));
    ASSERT_TRUE(overwrite(kPutsPerQuota / 25));
    scenario_->run_for(seconds(5));
    EXPECT_EQ(compacted(), -1) << key_by_key;
    ASSERT_TRUE(overwrite(kPutsPerQuota / 3));
    EXPECT_LT(used_percent(), 75);
  }
}

TEST_F(QuotaCompaction, KeepsUpWithAQueue) {
  begin(3);
  for (int i = 0; i < kPutsPerQuota * 2; ++i) {
    const std::string key = "queue/" + std::to_string(i);
    ASSERT_TRUE(put(key)) << i;
    scenario_->must(node_, command::erase(key));
  }
  EXPECT_GT(fewest_kept_, kPutsPerQuota);
}

TEST_F(QuotaCompaction, KeepsRecentHistoryAcrossAFailover) {
  begin(3);
  ASSERT_TRUE(overwrite(kPutsPerQuota * 6 / 10));
  EXPECT_EQ(compacted(), -1);
  ASSERT_TRUE(overwrite(kPutsPerQuota));
  scenario_->stop(node_);
  node_ = scenario_->await_leader();
  ASSERT_TRUE(overwrite(kPutsPerQuota));
  EXPECT_GT(fewest_kept_, kPutsPerQuota / 2);
  EXPECT_LE(compactions_.size(), 18U) << "eight for each quota of writes";
}

TEST_F(QuotaCompaction, AFollowerProtectsItsSmallerQuota) {
  begin(3, [](member::Options& options) { options.quota_bytes = INT64_MAX; });
  const size_t follower = scenario_->follower(node_);
  restart(follower, true);
  EXPECT_TRUE(overwrite(kPutsPerQuota * 3 / 2));
  EXPECT_NE(scenario_->await_leader(), follower);
}

TEST_F(QuotaCompaction, KeepsUpWithLargeBatches) {
  begin(1);
  etcdserverpb::TxnRequest txn;
  for (int i = 0; i < 1000; ++i) *txn.add_success()->mutable_request_put() = command::put(std::to_string(i), "v").put();
  scenario_->cluster.node(node_).machine->disk_speed = {.call_us = 8000, .sync_us = 30'000};  // checkpoints lag
  std::deque<Answer<Result<apply::Message>>> in_flight;
  for (int i = 0; i < 250; ++i) {
    in_flight.push_back(scenario_->ask(node_, command::txn(txn)));
    if (in_flight.size() < 2) continue;
    ASSERT_TRUE(scenario_->until([&] { return in_flight.front()->has_value(); }));
    ASSERT_TRUE(scenario_->member(node_).alarms().empty()) << i;
    in_flight.pop_front();
  }
  EXPECT_GT(compacted(), 50);
}

TEST_F(QuotaCompaction, WorksBesideARetentionPeriod) {
  begin(1, [](member::Options& options) {
    options.auto_compaction = {.mode = member::AutoCompaction::Mode::kPeriodic, .period = seconds(20)};
  });
  for (int round = 0; round < 2; ++round) {
    ASSERT_TRUE(overwrite(kPutsPerQuota * 3 / 2));
    scenario_->run_for(seconds(45));
    EXPECT_EQ(compacted(), scenario_->published(node_).revision);
  }
}

TEST_F(QuotaCompaction, KeepsHistoryThatWouldReclaimLittle) {
  begin(1);
  fill_with_live_keys(97);
  ASSERT_TRUE(overwrite(100, 10));
  ASSERT_FALSE(put("large", kQuota / 10));
  EXPECT_FALSE(alarm_clears());
  EXPECT_EQ(compacted(), -1);
  scenario_->must(node_, command::erase("live/", "live0"));
  EXPECT_TRUE(alarm_clears()) << "deleting keys is enough";
}

TEST_F(QuotaCompaction, SharesTheSpaceThatLiveKeysLeave) {
  begin(1);
  fill_with_live_keys(85);
  ASSERT_TRUE(overwrite(kPutsPerQuota));
  EXPECT_GE(fewest_kept_, kPutsPerQuota * 3 / 100);
  EXPECT_LE(compactions_.size(), 30U);
}

TEST_F(QuotaCompaction, ClearsAnExistingAlarm) {
  for (const int live_percent : {0, 87}) {
    begin(1, [](member::Options& options) { options.compact_before_quota = false; });
    fill_with_live_keys(live_percent);
    ASSERT_FALSE(overwrite(kPutsPerQuota));
    ASSERT_FALSE(alarm_clears());
    restart(node_, true);
    ASSERT_TRUE(alarm_clears()) << live_percent;
    EXPECT_GT(used_percent(), 55);
    EXPECT_TRUE(overwrite(10));
  }
}

TEST_F(QuotaCompaction, MakesRoomOnlyForARefusedWriteThatCanFit) {
  begin(1);
  ASSERT_TRUE(overwrite(kPutsPerQuota * 6 / 10));
  ASSERT_FALSE(put("large", kQuota));
  scenario_->run_for(seconds(70));
  EXPECT_EQ(compacted(), -1);
  ASSERT_FALSE(put("large", kQuota * 4 / 10));
  ASSERT_TRUE(alarm_clears());
  EXPECT_TRUE(put("large", kQuota * 4 / 10));
}

TEST_F(QuotaCompaction, WaitsWhileABackupHoldsTheRows) {
  begin(1);
  ASSERT_TRUE(overwrite(kPutsPerQuota * 65 / 100));
  member::SavedStreamPtr unread;
  scenario_->member(node_).save([&](Result<member::SavedStreamPtr> opened) { unread = opened.value(); });
  ASSERT_TRUE(scenario_->until([&] { return unread != nullptr; }));
  ASSERT_TRUE(overwrite(kPutsPerQuota / 5));
  EXPECT_GE(used_percent(), 85);
  EXPECT_EQ(compactions_.size(), 1U);
  scenario_->run_for(seconds(6));  // the rest of the backup is buffered on disk
  EXPECT_TRUE(overwrite(kPutsPerQuota / 2));
  EXPECT_GT(fewest_kept_, kPutsPerQuota / 2);
}

TEST_F(QuotaCompaction, RetriesARefusedCompactionSlowly) {
  begin(1, [](member::Options& options) { options.compact_before_quota = false; });
  ASSERT_TRUE(overwrite(kPutsPerQuota * 8 / 10));
  scenario_->must(node_, alarm_command(etcdserverpb::AlarmRequest::ACTIVATE, 7, etcdserverpb::CORRUPT));
  restart(node_, true);
  const uint64_t index = scenario_->published(node_).applied_index;
  scenario_->run_for(seconds(10));
  EXPECT_LE(scenario_->published(node_).applied_index, index + 11);
  EXPECT_EQ(compacted(), -1);
  scenario_->must(node_, alarm_command(etcdserverpb::AlarmRequest::DEACTIVATE, 7, etcdserverpb::CORRUPT));
  EXPECT_TRUE(scenario_->until([&] { return used_percent() < 75; }));
}

}  // namespace
}  // namespace sim
