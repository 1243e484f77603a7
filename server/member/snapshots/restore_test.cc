#include "member/snapshots/restore.h"

#include <gmock/gmock.h>

#include "base/test_stride.h"
#include "member/snapshots/test_machine.h"

namespace member {
namespace {

class Restore : public testing::Test {
 protected:
  void SetUp() override {
    MemoryDisk disk;
    test::Machine source(disk);
    ASSERT_TRUE(source.open());
    ASSERT_TRUE(source.run_to(test::mixed_log(1), 12));
    saved = *source.state();
    ASSERT_FALSE(saved.rows.empty());
    SnapshotMaker maker(source.maker_parts());
    ASSERT_TRUE(test::make_snapshot(maker, 12));
    const Bytes file = *disk.content("data/snap/" + disk.list("data/snap")->at(0));
    volume.put("backup", as_bytes(file));
    volume.put("data/lost+found/1", as_bytes(file));
  }
  Result<RestoredFolder> restore_into(Disk& disk, const std::string& file = "backup") {
    World world{clock, random, disk};
    return restore(world, options, {.file = file, .check_hash = false});
  }
  void expect_restored(Disk& disk) {
    test::Machine machine(disk, options);
    const Status opened = machine.open();
    ASSERT_TRUE(opened) << opened.error().message;
    const auto state = machine.state();
    EXPECT_EQ(state->meta.revision, saved.meta.revision);
    EXPECT_TRUE(state->rows == saved.rows && state->leases == saved.leases);
    EXPECT_TRUE(*disk.exists("data/lost+found/1"));
  }
  // Cuts the power at every change of a restore. The directory must then be complete, refused by a server, or (before
  // the snapshot file was even opened) still empty. Returns the last refused state.
  std::unique_ptr<MemoryDisk> interrupt_everywhere(const MemoryDisk& start, MemoryDisk::Loss loss) {
    std::unique_ptr<MemoryDisk> refused;
    for (uint64_t change = 0; !HasFailure(); change += sample_stride()) {
      SCOPED_TRACE(change);
      const auto disk = start.clone();
      bool begun = *disk->exists("data/RESTORING");
      disk->set_hook([&begun](const MemoryDisk::Call& call) { begun = begun || call.path == "backup"; });
      disk->cut_power_at(change);
      const bool done = restore_into(*disk).has_value();
      EXPECT_TRUE(done || disk->power_cut());
      disk->crash(random, loss);
      const Status opened = test::Machine(*disk->clone(), options).open();
      if (!opened) {
        EXPECT_THAT(opened.error().message, testing::HasSubstr("run `conclave snapshot restore` again"));
        refused = disk->clone();
      }
      if (!done && (!opened || !begun)) {
        EXPECT_TRUE(restore_into(*disk));
      }
      expect_restored(*disk);
      if (done) break;
    }
    return refused;
  }

  Options options = test::small_options();
  test::StepClock clock;
  SeededRandom random{1};
  MemoryDisk volume;
  test::State saved;
};

TEST_F(Restore, SurvivesAPowerCutAtEveryStepAndDuringTheRepeat) {
  for (const auto loss : {MemoryDisk::Loss::kRandom, MemoryDisk::Loss::kEverything, MemoryDisk::Loss::kNothing}) {
    const auto interrupted = interrupt_everywhere(volume, loss);
    ASSERT_NE(interrupted, nullptr);
    EXPECT_NE(interrupt_everywhere(*interrupted, loss), nullptr);
    EXPECT_FALSE(restore_into(*interrupted, "missing"));
    EXPECT_FALSE(test::Machine(*interrupted).open()) << "a failed repeat keeps the marker";
  }
}

TEST_F(Restore, IntoASeparateLogDirectorySurvivesAPowerCutAtEveryStep) {
  options.wal_dir = "log";
  const auto interrupted = interrupt_everywhere(volume, MemoryDisk::Loss::kRandom);
  ASSERT_NE(interrupted, nullptr);
  ASSERT_TRUE(*wal::Wal::exists(*interrupted, "log"));
  EXPECT_NE(interrupt_everywhere(*interrupted, MemoryDisk::Loss::kRandom), nullptr);
}

TEST_F(Restore, TheMarkerDoesNotReturnAfterAServerHasStarted) {
  volume.set_hook([this](const MemoryDisk::Call& call) {
    if (call.operation != MemoryDisk::Operation::kRemove || call.path != "data/RESTORING") return;
    volume.inject({.operation = MemoryDisk::Operation::kSyncDirectory, .loses_unsynced = false});
  });
  ASSERT_FALSE(restore_into(volume));
  expect_restored(volume);
  volume.crash(random, MemoryDisk::Loss::kEverything);
  expect_restored(volume);
}

TEST_F(Restore, EndsAllClientIdentitiesAndKeepsTheFeatureEnabled) {
  MemoryDisk disk;
  test::Machine source(disk);
  ASSERT_TRUE(source.open());
  ASSERT_TRUE(source.run_to(apply::random_log(1), 100));
  saved = *source.state();
  ASSERT_GT(source.applier->once_stats().table.clients, 0);
  SnapshotMaker maker(source.maker_parts());
  const auto made = test::make_snapshot(maker, 100);
  ASSERT_TRUE(made);
  volume.put("clients", as_bytes(*disk.content(snapshot_path("data", made->at))));
  ASSERT_TRUE(restore_into(volume, "clients"));
  expect_restored(volume);

  test::Machine restored(volume, options);
  ASSERT_TRUE(restored.open());
  EXPECT_TRUE(restored.applier->once_stats().table.enabled);
  EXPECT_EQ(restored.applier->once_stats().table.clients, 0);
  EXPECT_EQ(restored.folder.store->meta().content_hash,
            restored.mvcc->content_hash() + once::Table::load(*restored.folder.store)->hash());
}

TEST_F(Restore, CleansUpAfterAnError) {
  volume.inject({.operation = MemoryDisk::Operation::kWrite, .code = Code::kResourceExhausted, .path = "data/wal"});
  ASSERT_FALSE(restore_into(volume));
  EXPECT_THAT(*volume.list("data"), testing::IsSubsetOf({"LOCK", "lost+found"}));
  ASSERT_TRUE(restore_into(volume));
  expect_restored(volume);
}

TEST_F(Restore, RefusesADirectoryThatIsLockedOrHasData) {
  {
    const auto lock = lock_data_folder(volume, "data");
    EXPECT_EQ(restore_into(volume).error().code, Code::kUnavailable);
  }
  ASSERT_TRUE(restore_into(volume));
  EXPECT_EQ(restore_into(volume).error().code, Code::kFailedPrecondition);
  expect_restored(volume);
}

}  // namespace
}  // namespace member
