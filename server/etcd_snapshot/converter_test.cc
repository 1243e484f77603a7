// The process test `migration` covers files that etcd wrote. These are the states that it cannot produce on demand.
#include <gmock/gmock.h>

#include "etcd_snapshot/test_database.h"

namespace etcd_snapshot::test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

std::string refusal(const Bytes& file) {
  const auto converted = convert(file);
  return converted ? "accepted" : converted.error().message;
}

std::vector<std::string> history(const Converted& converted) {
  std::vector<std::string> lines;
  for (const store::Row& row : converted.rows) {
    const mvcc::Revision at = mvcc::revision_of(row.id);
    lines.push_back(std::to_string(at.main) + "." + std::to_string(at.sub) + " " + row.key + " v" +
                    std::to_string(row.version) + " lease " + std::to_string(row.lease));
  }
  return lines;
}

TEST(EtcdSnapshot, ConvertsEveryKindOfRecord) {
  const Converted converted = convert(sample_database().file()).value();
  EXPECT_THAT(history(converted), ElementsAre("2.0 a v1 lease 0", "3.0 c v1 lease 7", "3.1 b v1 lease 0",
                                              "4.0 a v2 lease 0", "5.0 b v0 lease 0"));
  EXPECT_EQ(converted.rows[1].value, Bytes(600, 'x'));
  EXPECT_THAT(converted.leases, ElementsAre(snapshot::Lease{.id = 7, .ttl = 100, .remaining = 40}));
  EXPECT_EQ(converted.manifest.revision, 5);
  EXPECT_EQ(converted.manifest.compacted, 2);
  EXPECT_EQ(converted.summary.storage_version, "3.7.0");
  EXPECT_THAT(converted.summary.warnings, ElementsAre(HasSubstr("NOSPACE")));
  const auth::StatePtr state = auth::State::parse(converted.manifest.auth).value();
  EXPECT_TRUE(state->enabled());
  EXPECT_THAT(state->user("root")->roles(), ElementsAre("app", "root"));
  EXPECT_EQ(state->user("root")->credential_revision(), 6U);
}

TEST(EtcdSnapshot, AnEmptyDatabaseHasNoAuthState) {
  Database database;
  database.buckets["auth"] = {{"authEnabled", Bytes(1, '\0')}, {"authRevision", big_endian(9)}};
  EXPECT_EQ(convert(database.file()).value().manifest, (snapshot::Manifest{.index = 1, .term = 1}));
}

TEST(EtcdSnapshot, AScheduledCompactionCountsAndCanHoldTheRevision) {
  Database database = sample_database();
  database.buckets["meta"]["scheduledCompactRev"] = revision_key(9);
  const snapshot::Manifest manifest = convert(database.file()).value().manifest;
  EXPECT_EQ(manifest.revision, 9);
  EXPECT_EQ(manifest.compacted, 9);
  EXPECT_EQ(manifest.compaction_finished, 2);
}

TEST(EtcdSnapshot, ThePlaceholderOfABumpedRevisionIsNoKey) {
  Database database = sample_database();
  database.buckets["key"][revision_key(1005)] = "";
  database.buckets["meta"]["scheduledCompactRev"] = revision_key(1005);
  database.put({1006, 0}, "d", "after");
  const Converted converted = convert(database.file()).value();
  EXPECT_EQ(converted.rows.size(), 6U);
  EXPECT_EQ(converted.manifest.revision, 1006);
}

TEST(EtcdSnapshot, OnlyLiveKeysLoseAMissingLease) {
  Database database;
  database.put({2, 0}, "a", "", 8);
  database.put({3, 0}, "a", "", 9);
  const Converted converted = convert(database.file()).value();
  EXPECT_THAT(history(converted), ElementsAre("2.0 a v1 lease 8", "3.0 a v2 lease 0"));
  EXPECT_THAT(converted.summary.warnings, ElementsAre(HasSubstr("lease that does not exist: 1;")));
}

TEST(EtcdSnapshot, RefusesALeaseThatCouldNotBeRevokedInOneRevision) {
  Database database = sample_database();  // "c" has lease 7
  database.put({6, 0}, "d", "", 7);
  database.put({7, 0}, "d", "", 7);
  database.put({8, 0}, "e", "", 7);
  for (const uint64_t index_bytes_max : {1 << 20, 200}) {
    EXPECT_TRUE(convert(database.file(), false, index_bytes_max, 3));
    const auto refused = convert(database.file(), false, index_bytes_max, 2);
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message, HasSubstr("ID 7 has more than 2 keys"));
  }
}

TEST(EtcdSnapshot, DuplicatePermissionsMergeAndForeignHashesAreDropped) {
  Database database;
  const auto permission = [](int type, const Bytes& end) {
    return field(2, field(1, type) + field(2, "k") + field(3, end));
  };
  database.buckets["authRoles"]["r"] = field(1, "r") + permission(0, "z") + permission(0, "m") + permission(1, "z");
  database.buckets["authUsers"]["u"] = field(1, "u") + field(2, "abJnggxhB/yWI");
  const Converted converted = convert(database.file()).value();
  const auth::StatePtr state = auth::State::parse(converted.manifest.auth).value();
  EXPECT_TRUE(state->in_use());
  const auto& permissions = state->role("r")->permissions();
  ASSERT_EQ(permissions.size(), 2);
  EXPECT_EQ(permissions[0].permtype(), authpb::Permission::READ);
  EXPECT_EQ(permissions[1].permtype(), authpb::Permission::READWRITE);
  EXPECT_EQ(permissions[1].range_end(), "z");
  EXPECT_EQ(state->user("u")->password_hash(), "");
  EXPECT_THAT(converted.summary.warnings, ElementsAre(HasSubstr("\"u\" is not a bcrypt hash")));
}

TEST(EtcdSnapshot, TheResultIsTheSameInSeveralPasses) {
  SeededRandom random(1);
  Database database;
  for (int64_t main = 2; main < 200; ++main) {
    const Bytes key = std::to_string(random.next() % 40);
    if (random.next() % 4 == 0) {
      database.erase({main, 0}, key);
    } else {
      database.put({main, 0}, key, std::to_string(main), static_cast<int64_t>(random.next() % 2));
    }
  }
  const Converted once = convert(database.file()).value();
  const Converted partitioned = convert(database.file(), false, 3000).value();
  EXPECT_EQ(partitioned.manifest, once.manifest);
  EXPECT_EQ(history(partitioned), history(once));
}

TEST(EtcdSnapshot, AGapInTheHistoryIsRefusedUnlessTheFileIsVerified) {
  for (const mvcc::Revision missing : {mvcc::Revision{3, 0}, mvcc::Revision{4, 0}}) {
    Database database = sample_database();
    database.buckets["key"].erase(revision_key(missing.main, missing.sub));
    const std::string gap = "changes of revision " + std::to_string(missing.main) + " are missing";
    EXPECT_EQ(refusal(database.file()), "/db: corrupt etcd snapshot: " + gap);
    EXPECT_THAT(convert(database.file(), true).value().summary.warnings, testing::Contains(HasSubstr(gap)));
    database.buckets["meta"]["scheduledCompactRev"] = revision_key(missing.main);
    EXPECT_EQ(refusal(database.file()), "accepted");
  }
}

TEST(EtcdSnapshot, RefusesWhatItCannotRepresent) {
  const auto with = [](const Bytes& bucket, const Bytes& key, const Bytes& value) {
    Database database = sample_database();
    database.buckets[bucket][key] = value;
    return refusal(database.file());
  };
  EXPECT_THAT(with("key", revision_key(mvcc::kMainMax), ""), HasSubstr("exceeds the limit"));
  EXPECT_THAT(with("key", revision_key(5, mvcc::kSubMax + 1), ""), HasSubstr("more than 1048576 keys"));
  EXPECT_THAT(with("key", revision_key(4) + "t", field(1, "a")), HasSubstr("duplicate change"));
  EXPECT_THAT(with("meta", "storageVersion", "3.8.0"), HasSubstr("version 3.8.0 is not supported"));
  EXPECT_THAT(with("meta", "storageVersion", "3.10.0"), HasSubstr("version 3.10.0 is not supported"));
  EXPECT_THAT(with("authUsers", "\xff", field(1, "\xff")), HasSubstr("is not UTF-8"));
  EXPECT_THAT(with("authRoles", "r", Bytes(auth::kStateBytesMax, 'x')), HasSubstr("exceed 4 MiB"));
  EXPECT_THAT(with("lease", big_endian(8), field(1, 8)), HasSubstr("invalid ID or TTL"));
  EXPECT_THAT(with("other", "k", "v"), HasSubstr("has a bucket that etcd 3.4 to 3.7 do not have"));
}

TEST(EtcdSnapshot, RefusesEveryTruncation) {
  const Bytes file = sample_database().file();
  for (size_t size = 0; size < file.size(); size += 37) {
    EXPECT_THAT(refusal(file.substr(0, size)), HasSubstr("/db: truncated etcd snapshot")) << size;
  }
}

TEST(EtcdSnapshot, UsesTheNewerMetaPageAndNeverFallsBack) {
  Bytes file = sample_database().file();
  overwrite(file, kPageHeaderBytes + 16, uint64_t{999});  // the first meta page's root
  EXPECT_THAT(refusal(file), HasSubstr("meta page does not match its checksum"));
  seal(file);
  EXPECT_THAT(refusal(file), HasSubstr("page number 999 is out of range"));
  overwrite(file, kPageBytes + kPageHeaderBytes + 48, uint64_t{1});  // the second one's transaction
  seal(file);
  EXPECT_EQ(refusal(file), "accepted");
}

TEST(EtcdSnapshot, RefusesCyclesAndDeepTrees) {
  Bytes cycle(2 * kPageBytes, '\0');
  Database::append_page(cycle, Database::branch({3}));
  Database::append_page(cycle, Database::branch({2}));
  write_meta(cycle, 2);
  EXPECT_THAT(refusal(cycle), HasSubstr("page 2 is referenced twice"));

  Bytes chain(2 * kPageBytes, '\0');
  for (uint64_t page = 2; page < 2 * kDepthMax; ++page) Database::append_page(chain, Database::branch({page + 1}));
  write_meta(chain, 2);
  EXPECT_THAT(refusal(chain), HasSubstr("nested too deeply"));
}

TEST(EtcdSnapshot, NoticesAChangeAfterValidation) {
  const Bytes file = sample_database().file();
  MemoryDisk disk;
  disk.put("/db", as_bytes(file));
  const auto converter = Converter::open({"/db", disk.open("/db", OpenMode::kRead).value(), file.size()}).value();
  ASSERT_TRUE(disk.open("/db", OpenMode::kReadWrite).value()->write(file.find("xxx"), as_bytes("y")));
  snapshot::Source::Chunk chunk;
  Result<bool> more = true;
  while (more && *more) more = converter->next(chunk);
  ASSERT_FALSE(more);
  EXPECT_THAT(more.error().message, HasSubstr("/db: the file changed while it was read"));
}

// convert() checks the invariants of whatever is accepted.
TEST(EtcdSnapshot, SurvivesRandomEdits) {
  SeededRandom random(2);
  std::set<std::string> outcomes;
  for (int round = 0; round < 2000; ++round) {
    Bytes edits;
    append_integer(edits, random.next());
    outcomes.insert(refusal(edited_sample(edits)));
  }
  EXPECT_TRUE(outcomes.contains("accepted"));
  EXPECT_GT(outcomes.size(), 20U);
}

}  // namespace
}  // namespace etcd_snapshot::test
