#include "mvcc/key_index.h"

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <random>
#include <set>

#include "mvcc/key_table.h"

namespace mvcc {
namespace {

struct Named {
  std::string name;
  std::string_view key() const { return name; }
};

// Hashes that collide: all in one part, few tags, so that runs are long, wrap around and are closed up again.
TEST(KeyTable, FindsWhatIsThereUnderCollisions) {
  std::mt19937_64 random(1);
  std::deque<Named> names;
  for (int i = 0; i < 300; ++i) names.push_back({"name" + std::to_string(i)});
  const auto hash_of = [&](size_t i) { return uint64_t{7} << 52 | ((i * 37) % 23 + (i % 2 == 0 ? 0xfff0 : 0)) << 36; };
  KeyTable<Named> table;
  std::map<size_t, bool> there;
  for (int step = 0; step < 20'000; ++step) {
    const size_t i = random() % names.size();
    // Grows, shrinks, grows.
    const bool insert = (step / 3000) % 2 == 0 ? random() % 4 != 0 : random() % 4 == 0;
    if (insert && !there[i]) {
      table.insert(&names[i], hash_of(i));
      there[i] = true;
    } else if (!insert && there[i]) {
      table.erase(&names[i], hash_of(i));
      there[i] = false;
    }
    if (step % 50 != 0) continue;
    for (size_t n = 0; n < names.size(); ++n) {
      ASSERT_EQ(table.find(names[n].name, hash_of(n)), there[n] ? &names[n] : nullptr) << step;
    }
  }
}

TEST(KeyTable, GrowsAPartToManySlots) {
  std::deque<Named> names;
  KeyTable<Named> table;
  for (size_t i = 0; i < 20'000; ++i) {
    names.push_back({std::to_string(i)});
    table.insert(&names.back(), KeyTable<Named>::hash(names.back().name) >> 12);  // the first part only
  }
  for (const Named& name : names) {
    ASSERT_EQ(table.find(name.name, KeyTable<Named>::hash(name.name) >> 12), &name);
  }
  EXPECT_EQ(table.find("absent", KeyTable<Named>::hash("absent") >> 12), nullptr);
}

TEST(Interval, ReadsTheFormsOfRangeEnd) {
  EXPECT_TRUE(Interval::of("a", "").single);
  EXPECT_TRUE(Interval::of("a", std::string_view("\0", 1)).unbounded);
  EXPECT_TRUE(Interval::of("a", "c").reaches("b"));
  EXPECT_FALSE(Interval::of("a", "c").reaches("c"));
  EXPECT_FALSE(Interval::of("a", std::string_view("\0\0", 2)).unbounded);
  EXPECT_FALSE(Interval::of("a", std::string_view("\0\0", 2)).reaches("a"));
}

TEST(Stamp, OrdersAsRowIdsAndKeepsTheMark) {
  const Stamp last(row_id({kMainMax, kSubMax}), true);
  EXPECT_EQ(last.id(), row_id({kMainMax, kSubMax}));
  EXPECT_EQ(last.revision(), kMainMax);
  EXPECT_TRUE(last.tombstone());
  EXPECT_FALSE(Stamp(row_id({2, 1}), false).tombstone());
}

// A million keys would take the lock a million times if a staged batch were undone key by key; slices bound both.
TEST(KeyIndex, UndoesALargeBatchAndIsEmptyAfter) {
  KeyIndex index;
  constexpr int kKeys = 5 * kSliceKeysMax + 3;
  for (int i = 0; i < kKeys; ++i) {
    const std::string key = std::to_string(i);
    index.stage_put(key, index.find(key), row_id({2, i}), {.create_revision = 2, .version = 1, .lease = 0, .hash = 1});
  }
  int told = 0;
  index.undo([&](store::RowId) { ++told; });
  EXPECT_EQ(told, kKeys);
  EXPECT_EQ(index.find("7"), nullptr);
  int left = 0;
  index.each(Interval::of("", std::string_view("\0", 1)), [&](KeyIndex::Entry&) { return ++left > 0; });
  EXPECT_EQ(left, 0);
}

// The live keys of each revision, next to an index with enough keys for several slices.
class IndexAndModel {
 public:
  explicit IndexAndModel(uint64_t seed) : random_(seed), live_(2) {}

  void stage_revision() {
    std::set<std::string> live = live_.back();
    Revision at{std::ssize(live_), 0};
    for (uint64_t writes = random_() % 4 == 0 ? 900 : 3; writes > 0; --writes) {
      const std::string key = any_key();
      index_.stage_put(key, index_.find(key), row_id({at.main, at.sub++}), {});
      live.insert(key);
    }
    auto key = live.lower_bound(any_key());
    for (uint64_t deletes = random_() % 4 == 0 ? 500 : 2; deletes > 0 && key != live.end(); --deletes) {
      index_.stage_erase(*index_.find(*key), row_id({at.main, at.sub++}));
      key = live.erase(key);
    }
    live_.push_back(std::move(live));
  }

  void end_batch(bool commits) {
    if (commits) {
      index_.accept([](store::RowId) {});
      published_ = live_.size();
    } else {
      index_.undo([](store::RowId) {});
      live_.resize(published_);
    }
    EXPECT_EQ(index_.live_published(), std::ssize(live_.back()));
  }

  void compact() {
    compacted_ = any_revision();
    std::vector<KeyIndex::Trim> trims;
    index_.each(Interval::of("", std::string_view("\0", 1)), [&](KeyIndex::Entry& entry) {
      for (const Stamp stamp : KeyIndex::droppable(entry, compacted_, 0, SIZE_MAX))
        trims.push_back({&entry, stamp.id()});
      return true;
    });
    index_.forget(trims, compacted_);
    int64_t count = 0;
    EXPECT_TRUE(trims.empty() || !index_.count(Interval::of("0", "9"), compacted_ - 1, &count));
  }

  void check_a_range() {
    const std::string from = any_key();
    const std::string end = random_() % 3 == 0 ? std::string(1, '\0') : any_key();
    const Interval interval = Interval::of(from, end);
    const int64_t revision = any_revision();
    const std::set<std::string>& live = live_[static_cast<size_t>(revision)];
    std::vector<std::string> expected;
    for (auto key = live.lower_bound(from); key != live.end() && interval.reaches(*key); ++key)
      expected.push_back(*key);
    int64_t count = -1;
    ASSERT_TRUE(index_.count(interval, revision, &count));
    ASSERT_EQ(count, std::ssize(expected));

    const bool descending = random_() % 2 == 0;
    std::vector<std::string> listed;
    ASSERT_TRUE(index_.walk(interval, revision, descending, [&](std::string_view key, const Found&) {
      listed.emplace_back(key);
      return true;
    }));
    if (descending) std::ranges::reverse(listed);
    ASSERT_EQ(listed, expected);
  }

 private:
  std::string any_key() { return std::to_string(random_() % 3000); }
  int64_t any_revision() { return std::uniform_int_distribution(compacted_, std::ssize(live_) - 1)(random_); }

  std::mt19937_64 random_;
  KeyIndex index_;
  std::vector<std::set<std::string>> live_;  // by revision
  size_t published_ = 2;
  int64_t compacted_ = 1;
};

TEST(KeyIndex, CountsEveryRevisionThroughStagingRollbackAndCompaction) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    IndexAndModel both(seed);
    for (int batch = 0; batch < 40; ++batch) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", batch " + std::to_string(batch));
      for (int revision = 0; revision <= batch % 2; ++revision) both.stage_revision();
      for (int i = 0; i < 4; ++i) ASSERT_NO_FATAL_FAILURE(both.check_a_range());
      both.end_batch(batch % 3 != 1);
      if (batch % 5 == 4) both.compact();
      for (int i = 0; i < 4; ++i) ASSERT_NO_FATAL_FAILURE(both.check_a_range());
    }
  }
}

}  // namespace
}  // namespace mvcc
