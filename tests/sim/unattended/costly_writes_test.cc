// Writes that take long to apply, or grow the store by more than their size.
#include "member/alarms/write_queue.h"
#include "sim/scenario.h"

namespace sim {
namespace {

using std::chrono::milliseconds;

TEST(CostlyWrites, AKeepaliveWaitsOnlyForEntriesThatConcernItsLease) {
  constexpr int64_t kKept = 1, kRevoked = 2, kGranted = 3, kCheckpointed = 4, kTtl = 600, kShortTtl = 10;
  Scenario scenario({.options = [](member::Options& options) {
    options.cache_bytes = 64 << 10;
    options.checkpoint_from_bytes = 64 << 10;
  }});
  const size_t leader = scenario.await_leader();
  const size_t follower = scenario.follower(leader);
  scenario.fill(2000, 1000);
  scenario.must(leader, command::grant(kKept, kTtl));
  scenario.must(leader, command::grant(kRevoked, kTtl));
  scenario.must(leader, command::grant(kCheckpointed, kShortTtl));
  scenario.run_for(milliseconds(4500));
  ASSERT_NE(scenario.member(leader).leases().find(kCheckpointed).value_or(lease::Info{}).remaining, 0);
  scenario.cluster.node(leader).machine->disk_speed.database_read_us = 6000;

  scenario.must(follower, command::erase("fill/", "fill0"));
  scenario.must(follower, command::put("between", "x"));
  scenario.must(follower, command::revoke(kRevoked));
  scenario.must(follower, command::grant(kGranted, kTtl));
  const auto kept = scenario.keep_alive(follower, kKept);
  const auto revoked = scenario.keep_alive(follower, kRevoked);
  const auto granted = scenario.keep_alive(follower, kGranted);
  const auto checkpointed = scenario.keep_alive(follower, kCheckpointed);
  ASSERT_TRUE(scenario.until([&] { return kept->has_value() && checkpointed->has_value(); }));
  EXPECT_EQ(checkpointed->value().value(), kShortTtl);
  EXPECT_EQ(kept->value().value(), kTtl);
  EXPECT_EQ(scenario.look(leader, "between"), "");

  ASSERT_TRUE(scenario.until([&] { return revoked->has_value() && granted->has_value(); }));
  EXPECT_EQ(revoked->value().value(), 0);
  EXPECT_EQ(granted->value().value(), kTtl);
}

TEST(CostlyWrites, ALargeWriteStartsACheckpointAtOnce) {
  constexpr size_t kThreshold = 256 << 10;
  Scenario scenario({.options = [](member::Options& options) { options.checkpoint_from_bytes = kThreshold; }});
  const size_t leader = scenario.await_leader();
  for (int i = 0; i < 5; ++i) {
    scenario.must(leader, command::put("k", std::string(kThreshold, 'x')));
    scenario.run_for(milliseconds(100));  // less than the checkpoint stage's polling interval
    EXPECT_LT(scenario.member(leader).state().store.wal_bytes, kThreshold) << i;
  }
}

TEST(CostlyWrites, AllMembersTogetherExceedTheQuotaByAFewWindows) {
  constexpr int64_t kQuota = 2 << 20;
  constexpr size_t kValueBytes = 50'000;
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    SCOPED_TRACE(seed);
    Scenario scenario({.seed = seed, .options = [](member::Options& options) { options.quota_bytes = kQuota; }});
    scenario.must(scenario.await_leader(), command::put("k", ""));
    ASSERT_TRUE(scenario.await_equal());
    conclavepb::Entry copy = command::put("k", "");
    copy.mutable_put()->set_ignore_value(true);
    etcdserverpb::TxnRequest conditional;
    conditional.add_compare()->set_key("absent");
    *conditional.add_success()->mutable_request_put() = command::put("k", std::string(kValueBytes, 'x')).put();
    std::vector<Answer<Result<apply::Message>>> answers;
    answers.reserve(300);
    for (size_t i = 0; i < 300; ++i)
      answers.push_back(scenario.ask(i % 3, i % 2 == 0 ? command::txn(conditional) : copy));
    const auto answered = [](const auto& answer) { return answer->has_value(); };
    ASSERT_TRUE(scenario.until([&] { return std::ranges::all_of(answers, answered); }));
    ASSERT_TRUE(scenario.await_equal());

    const int64_t used = scenario.member(0).state().store.size_in_use_bytes;
    EXPECT_GT(used, kQuota - 2 * kValueBytes) << "writes that fit were refused";
    EXPECT_LT(used, kQuota + 2 * (member::WriteQueue::kWindowBytesMin + kValueBytes));
    const auto applied = std::ranges::count_if(answers, [](const auto& answer) { return answer->value().has_value(); });
    EXPECT_EQ(scenario.member(0).reader()->get("k", 0).value()->version, applied + 1);
  }
}

TEST(CostlyWrites, EachAlarmLogsOneWarning) {
  Scenario scenario({.options = [](member::Options& options) { options.quota_bytes = 1 << 20; }});
  const size_t leader = scenario.await_leader();
  testing::internal::CaptureStderr();
  for (int alarm = 0; alarm < 3; ++alarm) {
    Answer<Result<apply::Message>> last;
    for (int i = 0; i < 5; ++i) last = scenario.ask(leader, command::put("large", std::string(1 << 20, 'x')));
    EXPECT_TRUE(scenario.until([&] { return last->has_value(); }));
    conclavepb::Entry disarm;
    disarm.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
    disarm.mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
    disarm.mutable_alarm()->set_memberid(scenario.member(leader).member_id());
    last = scenario.ask(leader, disarm);
    EXPECT_TRUE(scenario.until([&] { return last->has_value(); }));
  }
  const std::string log = testing::internal::GetCapturedStderr();
  int warnings = 0;
  for (size_t at = 0; (at = log.find("is exhausted", at)) != std::string::npos; ++at) ++warnings;
  EXPECT_EQ(warnings, 3);
}

TEST(CostlyWrites, ASmallWriteOvertakesLargeOnesThatWait) {
  Scenario scenario({.options = [](member::Options& options) { options.quota_bytes = 4 << 20; }});
  const size_t leader = scenario.await_leader();
  for (int i = 0; i < 9; ++i) scenario.ask(leader, command::put("large", std::string(200'000, 'x')));
  bool wanted = true;
  const auto abandoned =
      scenario.ask(leader, command::put("abandoned", std::string(200'000, 'x')), [&] { return wanted; });
  wanted = false;
  EXPECT_EQ(scenario.must(leader, command::put("small", "x")), 3);
  ASSERT_TRUE(scenario.until([&] { return abandoned->has_value(); }));
  ASSERT_TRUE(scenario.await_equal());
  EXPECT_EQ(scenario.published(leader).revision, 11);
  EXPECT_EQ(abandoned->value().error().code, Code::kCancelled);
}

conclavepb::Entry copy_at(const std::string& key, std::optional<int64_t> created, int64_t version) {
  etcdserverpb::TxnRequest txn;
  txn.add_compare()->set_version(version);
  if (created) {
    txn.add_compare()->set_create_revision(*created);
    txn.mutable_compare(1)->set_target(etcdserverpb::Compare::CREATE);
  }
  for (etcdserverpb::Compare& compare : *txn.mutable_compare()) compare.set_key(key);
  etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(key);
  put.set_ignore_value(true);
  return command::txn(txn);
}

TEST(CostlyWrites, OnlyACopyOfASmallValueThatCannotChangeOvertakesLargeWrites) {
  Scenario scenario({.options = [](member::Options& options) { options.quota_bytes = 4 << 20; }});
  const size_t leader = scenario.await_leader();
  for (const char* key : {"lock", "replaced", "unpinned", "recreated"})
    scenario.must(leader, command::put(key, "owner"));
  scenario.must(leader, command::put("big", std::string(5000, 'x')));
  for (int i = 0; i < 9; ++i) scenario.ask(leader, command::put("large", std::string(200'000, 'x')));
  scenario.ask(leader, command::put("replaced", "new"));
  scenario.ask(leader, command::erase("recreated", ""));
  scenario.ask(leader, command::put("recreated", "new"));
  scenario.ask(leader, copy_at("replaced", 3, 2));
  scenario.ask(leader, copy_at("unpinned", std::nullopt, 1));
  scenario.ask(leader, copy_at("recreated", 10, 1));
  scenario.ask(leader, copy_at("big", 6, 1));
  EXPECT_EQ(scenario.must(leader, copy_at("lock", 2, 1)), 11);
  scenario.run_for(milliseconds(2000));
  int64_t revision = 19;  // of the last large write
  for (const char* key : {"replaced", "unpinned", "recreated", "big"})
    EXPECT_EQ(scenario.member(leader).reader()->get(key, 0).value()->mod_revision, ++revision) << key;
}

}  // namespace
}  // namespace sim
