#include <gtest/gtest.h>

#include <random>

#include "mvcc/member_test.h"
#include "mvcc/row_hashes.h"

namespace mvcc {
namespace {

// Single writes with gaps from compaction, large values, and one revision with more rows than a small part takes.
void write_uneven_history(Member& member) {
  std::mt19937_64 random(1);
  for (int i = 0; i < 400; ++i) {
    const std::string key = "key/" + std::to_string(random() % 60);
    if (random() % 4 == 0) {
      member.erase(key);
    } else {
      member.put(key, std::string(random() % 3 * kHashedValueBytes / 2, 'v'), static_cast<int64_t>(random() % 2));
    }
    if (i == 200) member.compact_all(150);
    if (i != 300) continue;
    member.write([](Writer& writer) {
      for (int n = 0; n < 500; ++n) EXPECT_TRUE(writer.put("many/" + std::to_string(n), "v", 0, false));
    });
  }
}

TEST(IndexLoader, BuildsTheSameIndexWithAnyPartsAndThreads) {
  Member member({}, StoreKind::kReal);
  write_uneven_history(member);
  const int64_t latest = member.mvcc().published().revision;
  const auto content = [&] {
    std::vector<std::vector<std::string>> revisions;
    for (int64_t revision = latest; revision >= 150; revision -= 17) revisions.push_back(member.keys_at(revision));
    return std::pair(revisions, member.mvcc().key_count());
  };
  const auto expected = content();
  for (const int threads : {0, 3}) {
    for (const int64_t part_bytes : {1'000, 20'000, 1'000'000}) {
      SCOPED_TRACE(std::to_string(threads) + " threads, parts of " + std::to_string(part_bytes));
      member.reopen({.load_threads = threads, .load_part_bytes = part_bytes});
      EXPECT_EQ(content(), expected);
      const uint64_t written = member.store().stats().bytes_written;
      EXPECT_EQ(member.mvcc().repair_hashes({}), false);
      EXPECT_EQ(member.store().stats().bytes_written, written) << "every hash was matched with its row";
    }
  }
  member.erase(std::string(1, '\0'), std::string(1, '\0'));
  EXPECT_EQ(member.mvcc().content_hash(), 0u);
}

TEST(IndexLoader, ReportsACorruptPageThatAnotherThreadRead) {
  Member member({}, StoreKind::kReal);
  write_uneven_history(member);
  ASSERT_TRUE(member.store().begin_checkpoint() && member.store().run_checkpoint());
  member.store().end_checkpoint();
  member.disk().put("/store/store.db-wal", {});
  member.reopen();
  Bytes file = member.disk().content("/store/store.db").value_or("");
  for (size_t at = file.find("many/250"); at != Bytes::npos; at = file.find("many/250", at)) file[at] = 'M';
  member.disk().put("/store/store.db", as_bytes(file));
  const auto store = store::Store::open(member.disk(), {.directory = "/store"}, std::nullopt);
  ASSERT_TRUE(store);
  const auto opened = Mvcc::open(**store, {.load_threads = 3, .load_part_bytes = 20'000}, nullptr);
  ASSERT_FALSE(opened);
  EXPECT_NE(opened.error().message.find("does not match its checksum"), std::string::npos) << opened.error().message;
}

}  // namespace
}  // namespace mvcc
