#include "mvcc/row_hashes.h"

#include <gtest/gtest.h>

#include <map>

#include "mvcc/member_test.h"

namespace mvcc {
namespace {

std::string hashed_value(char fill, size_t size = kHashedValueBytes) { return std::string(size, fill); }

// Deletes everything and returns the number of values that had to be read for it.
int64_t values_read_by_deleting_all(Member& member, bool restart) {
  if (restart) member.reopen();
  member.fake().values_read = 0;
  member.erase(std::string(1, '\0'), std::string(1, '\0'));
  EXPECT_EQ(member.mvcc().content_hash(), 0u);
  return member.fake().values_read;
}

TEST(RowHashes, LargeValuesAreReplacedAfterARestartWithoutReadingThem) {
  Member member(0);
  member.put("overwritten", hashed_value('a'), 7);
  member.put("deleted", hashed_value('b'));
  member.put("deleted", hashed_value('c'));
  member.put("small", hashed_value('d', kHashedValueBytes - 1));
  member.reopen();
  member.fake().values_read = 0;
  member.put("overwritten", hashed_value('e'));
  EXPECT_EQ(member.fake().values_read, 0);
  EXPECT_EQ(values_read_by_deleting_all(member, true), 1) << "only the small one";
  member.compact_all(member.mvcc().published().revision);
  EXPECT_TRUE(member.fake().state()->hashes.empty());
}

TEST(RowHashes, AreRepairedAfterAnOlderReleaseAddedAndCompactedRows) {
  for (const bool restart : {false, true}) {
    Member member(0);
    for (const char* key : {"kept", "replaced", "deleted"}) member.put(key, hashed_value('a'));
    member.fake().keep_hashes = false;
    member.put("replaced", hashed_value('b'));
    member.erase("deleted");
    member.compact_all(member.put("twice", hashed_value('c')));
    for (const char* key : {"twice", "late", "later"}) member.put(key, hashed_value('d'));
    member.fake().keep_hashes = true;
    member.reopen();

    // Rows that change before their turn need no hash.
    member.compact_all(member.put("late", "small"));
    member.put("later", "small");
    while (member.mvcc().repair_hashes({}).value()) {
    }
    std::map<store::RowId, uint64_t> expected;
    for (const char* key : {"kept", "replaced", "twice"}) {
      const KeyValuePtr kv = member.mvcc().reader()->get(key, 0).value();
      expected[row_id({kv->mod_revision, 0})] = content_hash_of(*kv);
    }
    EXPECT_EQ(member.fake().state()->hashes, expected);
    EXPECT_EQ(values_read_by_deleting_all(member, restart), restart ? 2 : 0);
  }
}

TEST(RowHashes, AMigrationWorksInSlicesAndSurvivesFailuresAndRestarts) {
  Member member(0);
  member.fake().keep_hashes = false;
  for (int i = 0; i < 12; ++i) member.put(std::to_string(i), hashed_value('a', 200'000));
  member.fake().keep_hashes = true;
  member.reopen();
  const auto stored = [&] { return member.fake().state()->hashes.size(); };
  EXPECT_EQ(member.mvcc().repair_hashes({}), true);
  EXPECT_EQ(stored(), 3u);

  member.fake().fail_put_after = 1;
  EXPECT_FALSE(member.mvcc().repair_hashes({}).has_value());
  member.fake().fail_put_after = -1;
  EXPECT_EQ(member.mvcc().repair_hashes({}), true);
  EXPECT_EQ(stored(), 6u);

  member.reopen();
  member.fake().values_read = 0;
  EXPECT_EQ(member.mvcc().repair_hashes({}), true);
  EXPECT_EQ(member.mvcc().repair_hashes({}), false);
  EXPECT_EQ(member.fake().values_read, 6);
  EXPECT_EQ(values_read_by_deleting_all(member, true), 0);
}

TEST(RowHashes, ASliceWithoutTimeRepairsOneRow) {
  Member member(0);
  member.fake().keep_hashes = false;
  for (int i = 0; i < 3; ++i) member.put(std::to_string(i), hashed_value('a', kHashedValueBytes));
  member.fake().keep_hashes = true;
  member.reopen();
  for (size_t repaired = 1; repaired <= 3; ++repaired) {
    EXPECT_EQ(member.mvcc().repair_hashes([] { return true; }), repaired < 3);
    EXPECT_EQ(member.fake().state()->hashes.size(), repaired);
  }
}

}  // namespace
}  // namespace mvcc
