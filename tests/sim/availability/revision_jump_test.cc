// Fencing tokens after a restore or a forced start. Each Scenario is one cluster, which begins at a chosen date.
#include <set>

#include "base/check.h"
#include "member/snapshots/restore.h"
#include "sim/scenario.h"
#include "sim/seeds.h"

namespace sim {
namespace {

using namespace std::chrono_literals;
using Date = std::chrono::sys_seconds;
using Disks = std::vector<std::unique_ptr<MemoryDisk>>;

constexpr Date kLossDate = std::chrono::sys_days(2030y / 1 / 1);
constexpr int64_t kFloorPerSecond = 10'000;
constexpr int64_t kFloorAtLoss = 1826LL * 86'400 * kFloorPerSecond;  // five years after 2025
constexpr int64_t kFixedJump = 1'000'000'000;
constexpr int64_t kSavedLease = 7;

void set_date(SimClock& clock, Date date) { clock.advance(date.time_since_epoch() - clock.wall()); }

int64_t take_token(Scenario& scenario) { return scenario.must(scenario.await_leader(), command::put("lock", "held")); }

Bytes saved_snapshot(Scenario& scenario) {
  member::Member& leader = scenario.member(scenario.await_leader());
  std::optional<Result<member::SavedStreamPtr>> opened;
  leader.save([&](auto result) { opened = std::move(result); });
  CHECK(scenario.until([&] { return opened.has_value(); }));
  const member::SavedStreamPtr stream = opened.value().value();
  Bytes file;
  while (file.size() < stream->bytes) {
    std::optional<Result<Bytes>> piece;
    leader.read_saved(*stream, file.size(), [&](auto result) { piece = std::move(result); });
    CHECK(scenario.until([&] { return piece.has_value(); }));
    file += piece.value().value();
  }
  return file;
}

class RevisionJump : public testing::Test {
 protected:
  void SetUp() override {
    Scenario lost({});
    const size_t leader = lost.await_leader();
    lost.must(leader, command::grant(kSavedLease, 3600));
    saved_revision_ = lost.must(leader, command::put("k", "saved", kSavedLease));
    file_ = saved_snapshot(lost);
    lost_token_ = lost.fill(8, 10);
  }

  // Restores three members, seven minutes apart, and starts them at `date`.
  static std::unique_ptr<Scenario> restored(const Bytes& file, Date date, uint64_t seed = 1,
                                            std::optional<int64_t> bump = {}) {
    Disks disks;
    std::set<uint64_t> cluster_ids;
    for (size_t node = 0; node < 3; ++node) {
      SimClock clock;
      set_date(clock, date - 7min * (3 - node));
      SeededRandom random(seed * 3 + node);
      MemoryDisk& disk = *disks.emplace_back(std::make_unique<MemoryDisk>());
      disk.put("backup", as_bytes(file));
      World world{clock, random, disk};
      const member::Restoring what{.file = "backup", .check_hash = false, .bump_revision = bump};
      cluster_ids.insert(member::restore(world, cluster_options(node, 3), what).value().cluster_id);
    }
    EXPECT_EQ(cluster_ids.size(), 1U);
    auto scenario = std::make_unique<Scenario>(Scenario::Setup{.seed = seed, .disks = std::move(disks)});
    set_date(scenario->cluster.clock, date);
    return scenario;
  }

  Bytes file_;
  int64_t saved_revision_ = 0;
  int64_t lost_token_ = 0;
};

TEST_F(RevisionJump, MembersThatAreRestoredAndStartedMinutesApartAgree) {
  const auto scenario = restored(file_, kLossDate);
  scenario->stop(1);
  scenario->stop(2);
  scenario->cluster.clock.advance(3min);
  scenario->run_for(3s);
  const auto early = scenario->ask(0, command::put("early", "v"));  // waits for the first leader
  scenario->start(1);
  ASSERT_TRUE(scenario->until([&] { return early->has_value(); }));
  ASSERT_TRUE(early->value());
  const int64_t jumped = scenario->member(0).reader()->get("early", 0).value()->create_revision - 1;
  EXPECT_GT(jumped, kFloorAtLoss + 183 * kFloorPerSecond);
  EXPECT_LT(jumped, kFloorAtLoss + 200 * kFloorPerSecond);

  scenario->run_for(2min);
  scenario->start(2);
  ASSERT_TRUE(scenario->await_equal());
  EXPECT_EQ(difference(scenario->member(0), scenario->member(2)), "");
  EXPECT_EQ(take_token(*scenario), jumped + 2);
  const mvcc::KeyValuePtr kept = scenario->member(2).reader()->get("k", 0).value();
  ASSERT_NE(kept, nullptr);
  EXPECT_EQ(kept->value, "saved");
  EXPECT_EQ(kept->mod_revision, saved_revision_);
  EXPECT_EQ(scenario->member(2).leases().keys(kSavedLease), std::vector<Bytes>{"k"});
}

TEST_F(RevisionJump, EveryRestorePassesTheOneBeforeWhicheverFileItUses) {
  std::vector<Bytes> files = {file_};
  int64_t token = lost_token_;
  Date date = kLossDate;
  // The same file twice, a backup of a restored cluster twice, and the oldest file again.
  for (const size_t file : {0U, 0U, 2U, 2U, 0U}) {
    const auto scenario = restored(files.at(file), date += 1min);
    ASSERT_GT(take_token(*scenario), token) << "restore " << files.size();
    files.push_back(saved_snapshot(*scenario));
    token = scenario->fill(8, 10);
  }
}

TEST_F(RevisionJump, AWrongClockAddsTheFixedDistance) {
  for (const auto year : {2024y, 2050y}) {
    EXPECT_EQ(take_token(*restored(file_, std::chrono::sys_days(year / 1 / 1))), saved_revision_ + kFixedJump + 1);
  }
  const auto first = restored(file_, kLossDate);
  const int64_t token = take_token(*first);
  EXPECT_EQ(take_token(*restored(saved_snapshot(*first), kLossDate - 1h)), token + kFixedJump + 1);
}

TEST_F(RevisionJump, AnExplicitBumpIsExact) {
  for (const int64_t bump : {0, 5}) {
    EXPECT_EQ(take_token(*restored(file_, kLossDate, 1, bump)), saved_revision_ + bump + 1);
  }
}

TEST_F(RevisionJump, AWatchThatResumesInTheSkippedSpanGetsAGap) {
  for (const bool before_jump : {true, false}) {
    const auto scenario = restored(file_, kLossDate);
    ASSERT_TRUE(scenario->until([&] { return scenario->cluster.is_up(0); }));
    if (!before_jump) {
      ASSERT_TRUE(scenario->await_equal());
    }
    ASSERT_EQ(scenario->published(0).revision == saved_revision_, before_jump);
    std::vector<WatchClient*> watches;
    for (const int64_t from : {saved_revision_ + 1, saved_revision_ + 2, lost_token_ + 1, kFloorAtLoss}) {
      watches.push_back(&scenario->watch({.from = from}));
      watches.back()->connect(0);
    }
    const int64_t token = take_token(*scenario);
    scenario->run_for(1s);
    for (WatchClient* watch : watches) {
      watch->read();
      ASSERT_EQ(watch->record().items.size(), 2U) << "its start, and no event";
      EXPECT_EQ(watch->record().items.back().kind, history::WatchItem::Kind::kCompacted);
      EXPECT_EQ(watch->next(), token - 1);
      watch->connect(0);  // at the revision that the response named
      scenario->run_for(1s);
      watch->read();
      EXPECT_EQ(watch->next(), token + 1);
    }
  }
}

// The revisions of the events that a watch from `from` gets. A gap is 0.
std::vector<int64_t> watched_revisions(Scenario& scenario, size_t node, int64_t from) {
  WatchClient& watch = scenario.watch({.from = from});
  watch.connect(node);
  for (int i = 0; i < 200; ++i) {  // its buffer holds only a few events
    scenario.run_for(5ms);
    watch.read();
  }
  watch.disconnect();
  std::vector<int64_t> revisions;
  for (const history::WatchItem& item : watch.record().items) {
    if (item.kind == history::WatchItem::Kind::kCompacted) revisions.push_back(0);
    for (const auto& event : item.events) revisions.push_back(event.kv.mod_revision);
  }
  return revisions;
}

TEST_F(RevisionJump, TheHistoryStaysWholeAcrossJumpsRestartsAndSnapshots) {
  const auto first = restored(file_, kLossDate);
  const int64_t between = take_token(*first);
  const auto scenario = restored(saved_snapshot(*first), kLossDate + 1min);
  scenario->stop(2);
  const int64_t token = take_token(*scenario);
  const int64_t last = scenario->leave_behind(2);
  scenario->start(2);
  ASSERT_TRUE(scenario->await_equal());
  ASSERT_EQ(scenario->cluster.replacements(), 1U);

  std::vector<int64_t> all = {saved_revision_, between};
  for (int64_t revision = token; revision <= last; ++revision) all.push_back(revision);
  for (const size_t node : {0U, 2U}) {
    EXPECT_EQ(watched_revisions(*scenario, node, 1), all);
    EXPECT_EQ(watched_revisions(*scenario, node, saved_revision_), all);
    for (const int64_t skipped : {saved_revision_ + 1, between - 2, between + 1, token - 2}) {
      EXPECT_EQ(watched_revisions(*scenario, node, skipped), std::vector<int64_t>{0});
      const auto read = scenario->member(node).reader()->get("k", skipped);
      EXPECT_EQ(read ? "" : read.error().message, mvcc::kErrorCompacted);
    }
    EXPECT_EQ(scenario->member(node).reader()->get("lock", saved_revision_).value(), nullptr);
    EXPECT_EQ(scenario->member(node).reader()->get("lock", token - 1).value()->mod_revision, between);
  }
}

// Fails the simulation if a member publishes a write below the jump, or two members see different jumps.
void expect_one_jump(Scenario& scenario, int64_t before, int64_t* jumped) {
  scenario.cluster.after_step = [&scenario, before, jumped, check = scenario.cluster.after_step](size_t node,
                                                                                                 const char* what) {
    check(node, what);
    if (node == scenario.cluster.size() || !scenario.cluster.is_up(node)) return;
    if (scenario.published(node).revision <= before) return;
    const auto reader = scenario.member(node).reader();
    const mvcc::Skipped span = reader->next_skipped(1).value_or(mvcc::Skipped{});
    if (*jumped == 0) *jumped = span.end;
    if (span.first != before + 1 || span.end < kFloorAtLoss) scenario.cluster.fault("a write before the jump");
    if (span.end != *jumped || reader->next_skipped(span.end)) scenario.cluster.fault("a second jump");
  };
}

TEST_F(RevisionJump, HappensOnceDespiteCrashesOfTheFirstLeaders) {
  for_seeds(2, [this](uint64_t seed) {
    int64_t jumped = 0;
    const auto scenario = restored(file_, kLossDate, seed);
    Cluster& cluster = scenario->cluster;
    expect_one_jump(*scenario, saved_revision_, &jumped);
    for (int crashes = 0; crashes < 3; ++crashes) {
      ASSERT_TRUE(scenario->until([&] { return cluster.leader().has_value(); }));
      const size_t leader = cluster.leader().value_or(0);
      scenario->ask(leader, command::put("lock", "early"));
      if (cluster.random.below(3) == 0) scenario->cut_off(leader);
      for (uint64_t steps = cluster.random.below(40); steps > 0; --steps) cluster.step();
      for (size_t node = 0; node < 3; ++node) {
        if (node == leader || cluster.random.below(3) == 0) cluster.crash(node);
      }
      cluster.network.heal_all();
    }
    ASSERT_TRUE(scenario->await_equal());
    const int64_t token = take_token(*scenario);
    EXPECT_GT(token, kFloorAtLoss);
    EXPECT_LE(token, jumped + 4);
  });
}

TEST(ForcedRevisionJump, HappensOnceAfterTheLoggedWrites) {
  for_seeds(3, [](uint64_t seed) {
    int64_t jumped = 0;
    Scenario scenario({.seed = seed});
    Cluster& cluster = scenario.cluster;
    set_date(cluster.clock, kLossDate);
    const int64_t kept = scenario.must(scenario.await_leader(), command::put("k", "kept"));
    ASSERT_TRUE(scenario.await_equal());
    scenario.power_off(0, MemoryDisk::Loss::kEverything);  // the write is only in its log
    const int64_t lost_token = scenario.fill(8, 10);
    scenario.stop(1);
    scenario.stop(2);
    cluster.after_step = [](size_t, const char*) {};  // a new history begins
    expect_one_jump(scenario, kept, &jumped);

    cluster.node(0).options.force_new_cluster = true;
    for (int crashes = 0; crashes < 2; ++crashes) {
      ASSERT_TRUE(cluster.start(0));
      for (uint64_t steps = cluster.random.below(20); steps > 0; --steps) cluster.step();
      cluster.crash(0);
      cluster.node(0).options.force_new_cluster = false;
    }
    scenario.start(0);
    const int64_t token = take_token(scenario);
    ASSERT_GT(token, lost_token);
    EXPECT_EQ(scenario.member(0).reader()->get("k", 0).value()->mod_revision, kept);
    cluster.kill(0);
    EXPECT_EQ(take_token(scenario), token + 1);
  });
}

}  // namespace
}  // namespace sim
