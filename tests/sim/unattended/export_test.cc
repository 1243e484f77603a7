// Snapshots that clients read from a simulated member, beside writes and compactions.
#include <gmock/gmock.h>

#include "member/backup/backup_file.h"
#include "sim/unattended/support.h"

namespace sim {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;

class SnapshotExport : public testing::Test {
 protected:
  struct Download {
    member::SavedStreamPtr stream;
    Bytes content = {};
  };

  // A compaction deletes the value of "deleted", which is in the first piece, and its tombstone, which is in the last.
  void SetUp() override {
    node_ = scenario_.await_leader();
    scenario_.must(node_, command::grant(7, 3600));
    scenario_.must(node_, command::put("leased", "v", 7));
    scenario_.must(node_, command::put("deleted", "v"));
    scenario_.must(node_, command::put("large", std::string(300'000, 'x')));
    scenario_.fill(40, 20'000);
    scenario_.must(node_, command::erase("deleted"));
    revision_ = scenario_.fill(8, 100);
  }

  template <class T, class Call>
  Result<T> await(const Call& call) {
    const auto response = std::make_shared<std::optional<Result<T>>>();
    call([response](Result<T> result) { *response = std::move(result); });
    EXPECT_TRUE(scenario_.until([&] { return response->has_value(); }));
    return response->value_or(::fail(Code::kUnknown, "no response"));
  }
  Result<member::SavedStreamPtr> open() {
    return await<member::SavedStreamPtr>([&](auto done) { scenario_.member(node_).save(done); });
  }
  Status read_piece(Download& download) {
    TRY_ASSIGN(const Bytes piece, await<Bytes>([&](auto done) {
                 scenario_.member(node_).read_saved(*download.stream, download.content.size(), done);
               }));
    download.content += piece;
    return {};
  }
  Download begin() {
    Download download{open().value()};
    EXPECT_TRUE(read_piece(download));
    return download;
  }
  // Reads the rest and makes the checks of a restore.
  Status finish(Download& download) {
    while (download.content.size() < download.stream->bytes) TRY(read_piece(download));
    EXPECT_EQ(download.content.size(), download.stream->bytes);
    MemoryDisk disk;
    TRY_ASSIGN(const auto file, member::BackupFile::create(disk, "saved", download.stream->bytes));
    TRY(file->append(download.content));
    for (bool verified = false; !verified;) {
      TRY_ASSIGN(verified, file->verify_next());
    }
    EXPECT_EQ(file->revision(), revision_);
    return {};
  }
  Answer<Result<apply::Message>> compact() { return scenario_.ask(node_, command::compaction(revision_, true)); }
  bool is_compacted() {
    const auto& response = *compaction_;
    return response && response->has_value();
  }
  std::string data_dir() { return scenario_.cluster.node(node_).options.data_dir; }

  Scenario scenario_{{.nodes = 3, .options = [](member::Options& options) {
                        options.row_checks = {.at_start = member::RowChecks::AtStart::kOff};
                      }}};
  size_t node_ = 0;
  int64_t revision_ = 0;
  Answer<Result<apply::Message>> compaction_;
};

TEST_F(SnapshotExport, NeedsNoFileAndHoldsCompactionUntilTheLastReaderIsDone) {
  scenario_.disk(node_).inject({.operation = MemoryDisk::Operation::kOpen, .path = "/snap/", .repeat = true});
  Download first = begin();
  Download second = begin();
  compaction_ = compact();
  scenario_.fill(8, 100);
  EXPECT_TRUE(finish(first));
  scenario_.run_for(seconds(1));
  EXPECT_FALSE(is_compacted());
  EXPECT_TRUE(finish(second));
  EXPECT_EQ(first.content, second.content);
  EXPECT_TRUE(scenario_.until([&] { return is_compacted(); }, seconds(1)));
}

TEST_F(SnapshotExport, AnAbandonedOneReleasesCompaction) {
  Download download = begin();
  compaction_ = compact();
  scenario_.run_for(seconds(1));
  EXPECT_FALSE(is_compacted());
  download.stream.reset();
  EXPECT_TRUE(scenario_.until([&] { return is_compacted(); }, seconds(1)));
}

TEST_F(SnapshotExport, StalledReadersReleaseCompactionAndLoseNothing) {
  Download first = begin();
  Download second{open().value()};
  scenario_.run_for(seconds(6));
  compaction_ = compact();
  EXPECT_TRUE(scenario_.until([&] { return is_compacted(); }, seconds(1)));
  EXPECT_THAT(scenario_.disk(node_).list(data_dir() + "/snap").value(), testing::Not(testing::Contains("export.tmp")));
  EXPECT_TRUE(finish(first));
  EXPECT_TRUE(finish(second));
}

TEST_F(SnapshotExport, AStalledReaderThatCannotBeBufferedGetsAnError) {
  Download download = begin();
  scenario_.run_for(seconds(6));
  scenario_.disk(node_).inject(
      {.operation = MemoryDisk::Operation::kWrite, .code = Code::kResourceExhausted, .path = "export.tmp"});
  compaction_ = compact();
  EXPECT_TRUE(scenario_.until([&] { return is_compacted(); }, seconds(1)));
  const Status finished = finish(download);
  ASSERT_FALSE(finished);
  EXPECT_EQ(finished.error().code, Code::kResourceExhausted);
}

TEST_F(SnapshotExport, AStalledReaderDoesNotKeepAReplacedStore) {
  ASSERT_TRUE(scenario_.await_equal());
  node_ = scenario_.follower(node_);
  Download download = begin();
  const auto stores = [&] { return scenario_.disk(node_).list(data_dir() + "/store").value(); };
  const auto before = stores();
  scenario_.cut_off(node_);
  scenario_.leave_behind(node_);
  scenario_.cluster.network.heal_all();
  EXPECT_TRUE(scenario_.until([&] { return stores().size() == 1 && stores() != before; }));
  EXPECT_TRUE(finish(download));
}

TEST_F(SnapshotExport, ReadersAreLimitedAndIdleOnesExpire) {
  std::vector<Download> downloads;
  downloads.reserve(64);
  for (int i = 0; i < 64; ++i) downloads.push_back({open().value()});
  EXPECT_EQ(open().error().code, Code::kResourceExhausted);
  scenario_.run_for(seconds(61));
  EXPECT_THAT(read_piece(downloads[0]).error().message, HasSubstr("expired"));
  Download download = begin();
  EXPECT_TRUE(finish(download));
}

}  // namespace
}  // namespace sim
