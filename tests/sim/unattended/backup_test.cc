// Scheduled backups of a simulated member onto a disk that fails.
#include "base/text.h"
#include "member/backup/backups.h"
#include "member/snapshots/saved_snapshot.h"
#include "sim/unattended/support.h"

namespace sim {
namespace {

using std::chrono::seconds;
using Operation = MemoryDisk::Operation;

class ScheduledBackup : public testing::Test {
 protected:
  static constexpr seconds kInterval{10};

  void SetUp() override {
    leader_ = scenario_.await_leader();
    node_ = scenario_.follower(leader_);
    revision_ = scenario_.must(leader_, command::put("k", std::string(300'000, 'x')));  // more than one piece
    ASSERT_TRUE(data_disk_.create_directory("data"));
    open();
  }
  void construct() {
    backups_.reset();
    metrics_ = std::make_unique<metrics::Registry>();
    backups_ =
        std::make_unique<member::Backups>(world_, scenario_.member(node_), member::BackupOptions{"b", kInterval, 1},
                                          member::BackupRecord::open(data_disk_, "data"), *metrics_);
  }
  void open() {
    construct();
    ASSERT_TRUE(backups_->open());
  }
  double last_success() {
    return metrics_->level("conclave_backup_last_success_timestamp_seconds", kSuccessHelp).value();
  }
  double failures() { return metrics_->counter("conclave_backup_failures_total", kFailuresHelp).value(); }
  // Runs until the next attempt has ended. True: it succeeded.
  bool attempt() {
    const double before = last_success();
    const double failed = failures();
    EXPECT_TRUE(scenario_.until([&] {
      backups_->step();
      return last_success() != before || failures() != failed;
    }));
    return failures() == failed;
  }
  std::vector<std::string> files() { return disk_.list("b").value(); }
  member::Time now() { return scenario_.cluster.clock.monotonic(); }

  static constexpr const char* kSuccessHelp = "Unix time of the last verified backup; 0 if there is none.";
  static constexpr const char* kFailuresHelp = "Failed attempts to write a backup.";
  static constexpr const char* kRecord = "data/BACKUPS";
  MemoryDisk disk_;
  MemoryDisk data_disk_;  // holds only the record
  std::unique_ptr<metrics::Registry> metrics_;
  std::unique_ptr<member::Backups> backups_;  // outlives the members
  Scenario scenario_{{.nodes = 3, .options = [](member::Options& options) {
                        options.row_checks = {.at_start = member::RowChecks::AtStart::kOff};
                      }}};
  World world_{scenario_.cluster.clock, scenario_.cluster.random, disk_};
  size_t leader_ = 0;
  size_t node_ = 0;
  int64_t revision_ = 0;
};

TEST_F(ScheduledBackup, AFailureKeepsTheGoodOneAndIsRetriedSooner) {
  ASSERT_TRUE(attempt());
  const auto good = files();
  ASSERT_EQ(good.size(), 1U);
  for (const Operation operation : {Operation::kWrite, Operation::kSync, Operation::kRead, Operation::kRename}) {
    disk_.inject({.operation = operation, .path = ".tmp"});
    EXPECT_FALSE(attempt());
    EXPECT_EQ(files(), good);
  }
  disk_.set_hook([&](const MemoryDisk::Call& call) {
    if (call.operation == Operation::kRead && call.offset == 0) disk_.flip_bit(std::string(call.path), 800'000);
  });
  EXPECT_FALSE(attempt()) << "the disk returns other bytes";
  disk_.set_hook([](const MemoryDisk::Call&) {});
  disk_.set_capacity(400'000);
  EXPECT_FALSE(attempt());
  EXPECT_EQ(files(), good);

  disk_.set_capacity(1'000'000);
  const member::Time failed_at = now();
  ASSERT_TRUE(attempt());
  EXPECT_LT(now() - failed_at, kInterval);
  disk_.crash(scenario_.cluster.random);
  const std::string newest = "b/" + files().back();
  EXPECT_NE(files().back(), good.back());
  EXPECT_TRUE(member::check_saved(disk_, newest, member::SavedHash::kNeeded));
  EXPECT_EQ(member::read_saved_status(disk_, newest).value().revision, revision_);
}

TEST_F(ScheduledBackup, TheScheduleSurvivesARestart) {
  ASSERT_TRUE(attempt());
  const double first = last_success();
  scenario_.run_for(kInterval / 2);
  open();
  EXPECT_EQ(last_success(), first);
  ASSERT_TRUE(attempt());
  EXPECT_NEAR(last_success() - first, kInterval.count(), 1);
}

TEST_F(ScheduledBackup, AFileFromTheFutureIsRotatedLikeAnyOther) {
  ASSERT_TRUE(attempt());
  const std::string name = "b/" + files().back();
  ASSERT_TRUE(disk_.rename(name, name.substr(0, name.rfind('-')) + "-99990101T000000Z.snap"));
  data_disk_.put(kRecord, as_bytes(files().back()));
  open();
  EXPECT_EQ(last_success(), 0);
  ASSERT_TRUE(attempt());
  ASSERT_EQ(files().size(), 1U);
  EXPECT_NE(files().back().find("-000002-"), std::string::npos);
}

TEST_F(ScheduledBackup, OnlyItsOwnHistoryIsPruned) {
  const std::string own = "backup-" + hex_text(scenario_.member(node_).member_id());
  const std::string peers = "backup-" + hex_text(scenario_.member(leader_).member_id());
  const std::vector<std::string> kept = {own + "-000001-20200101T000000Z.snap",  // as release 0.2.0 named them
                                         own + "-000002-7c9e0a51d3f40001-20200102T000000Z.snap",
                                         "backup-1f-000009-7c9e0a51d3f40001-20200103T000000Z.snap",
                                         peers + "-000001-5b1d77e2a0c30001-20200104T000000Z.snap"};
  for (const std::string& name : kept) disk_.put("b/" + name, as_bytes(name));
  open();
  ASSERT_TRUE(attempt() && attempt());
  for (const std::string& name : kept) EXPECT_TRUE(disk_.exists("b/" + name).value()) << name;
  EXPECT_EQ(files().size(), kept.size() + 1);
  EXPECT_EQ(std::ranges::count_if(files(), [&](const auto& name) { return name.starts_with(own + "-000004-"); }), 1);
}

TEST_F(ScheduledBackup, ABackupThatTheRecordLacksIsKept) {
  ASSERT_TRUE(attempt());
  const std::string good = files().back();
  data_disk_.put(kRecord, {});  // as in a copy from before that backup
  open();
  ASSERT_TRUE(attempt() && attempt());
  ASSERT_EQ(files().size(), 2U);
  EXPECT_EQ(files().front(), good);
}

TEST_F(ScheduledBackup, BackupsThatAppearWhileItRunsAreKept) {
  ASSERT_TRUE(attempt());
  const std::string good = files().back();
  ASSERT_TRUE(disk_.create_directory("unmounted") && disk_.rename("b/" + good, "unmounted/" + good));
  data_disk_.put(kRecord, {});
  open();
  ASSERT_TRUE(disk_.rename("unmounted/" + good, "b/" + good));
  ASSERT_TRUE(attempt() && attempt());
  ASSERT_EQ(files().size(), 2U);
  EXPECT_EQ(files().front(), good);
}

TEST_F(ScheduledBackup, TheHistoryContinuesWithoutARecordAndAfterAFailedRename) {
  ASSERT_TRUE(attempt());
  ASSERT_TRUE(data_disk_.remove(kRecord));  // as release 0.3.0 left it
  open();
  open();
  disk_.inject({.operation = Operation::kRename, .path = ".tmp"});
  EXPECT_FALSE(attempt());
  data_disk_.crash(scenario_.cluster.random);
  open();
  ASSERT_TRUE(attempt());
  EXPECT_EQ(files().size(), 1U);
}

TEST_F(ScheduledBackup, AFailingDataDiskDoesNotPreventBackups) {
  for (int i = 0; i < 2; ++i) {
    data_disk_.inject({.operation = Operation::kWrite, .path = "BACKUPS"});
    ASSERT_TRUE(attempt());
    EXPECT_EQ(files().size(), 1U);
  }
}

TEST_F(ScheduledBackup, OpeningIsRetried) {
  ASSERT_TRUE(attempt());
  const double first = last_success();
  construct();
  disk_.inject({.operation = Operation::kRemove, .path = ".tmp"});
  EXPECT_FALSE(attempt());
  EXPECT_EQ(last_success(), first);
  ASSERT_TRUE(attempt());
  EXPECT_NEAR(last_success() - first, kInterval.count(), 1);
  EXPECT_EQ(files().size(), 1U);
}

TEST_F(ScheduledBackup, StaleOrAlteredDataReplacesNothing) {
  ASSERT_TRUE(attempt());
  const auto good = files();
  scenario_.cut_off(node_);
  EXPECT_FALSE(attempt());
  scenario_.cluster.network.heal_all();

  alter_row(scenario_, node_, revision_);
  scenario_.must(leader_, command::put("other", "v"));
  open();
  EXPECT_FALSE(attempt());
  ASSERT_TRUE(scenario_.member(node_).serving()) << "only the backup has read the row";

  scenario_.must(leader_, command::erase("k"));
  ASSERT_TRUE(scenario_.until([&] { return !scenario_.member(node_).serving(); }));
  EXPECT_FALSE(attempt());
  EXPECT_EQ(files(), good);
}

}  // namespace
}  // namespace sim
