#include "mvcc/key_tree.h"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>

#include "mvcc/key_index.h"
#include "mvcc/key_sort.h"

namespace mvcc {
namespace {

// Alive after an odd number of toggles.
struct TreeEntry {
  std::string name;
  std::vector<int64_t> toggles;
  std::string_view key() const { return name; }
  bool alive() const { return toggles.size() % 2 == 1; }
  bool alive_at(int64_t revision) const {
    return (std::ranges::upper_bound(toggles, revision) - toggles.begin()) % 2 == 1;
  }
  Stamp head() const { return {row_id({toggles.back(), 0}), !alive()}; }
};

// Many keys are prefixes of others, or differ only in a zero or a high byte.
std::string awkward_key(std::mt19937_64& random, size_t size_max) {
  std::string key(1 + random() % size_max, '\0');
  for (char& byte : key) byte = "\0ab\xff"[random() % 4];
  return key;
}

// Nodes of four make a tree of a few hundred keys five levels deep.
class TreeAndModel {
 public:
  explicit TreeAndModel(uint64_t seed) : random_(seed) {}

  void change(bool growing) {
    const std::string key = awkward_key(random_, 5);
    const auto at = growing ? model_.find(key) : model_.lower_bound(key);
    if (at == model_.end()) {
      if (growing) tree_.insert(&(model_[key] = {key, {++revision_}}));
    } else if (growing || random_() % 4 == 0) {
      at->second.toggles.push_back(++revision_);
      tree_.toggled(at->second);
    } else {
      tree_.erase(&at->second);
      model_.erase(at);
    }
  }

  void rebuild() {
    std::vector<TreeEntry*> sorted;
    for (auto& [key, entry] : model_) sorted.push_back(&entry);
    tree_.assign(sorted);
  }

  // Counts or lists a range at an older revision, in small slices with writes between them.
  void check_a_range() {
    const std::string from = random_() % 4 == 0 ? "" : awkward_key(random_, 3);
    const auto to = random_() % 4 == 0 ? std::nullopt : std::optional(awkward_key(random_, 3));
    const int64_t revision = revision_ - static_cast<int64_t>(random_() % 40);
    const bool lists = random_() % 2 == 0;
    TreeScan scan{.from = from, .to = to, .descending = random_() % 2 == 0};
    std::vector<std::string> expected;
    for (const auto& [key, entry] : model_) {
      if (key >= from && (!to || key < *to) && entry.alive_at(revision)) expected.push_back(key);
    }
    if (scan.descending) std::ranges::reverse(expected);

    int64_t skipped = 0;
    std::vector<std::string> listed;
    const auto skip = [&](int64_t live, int64_t changed) {
      if (lists || changed > revision) return false;
      skipped += live;
      return true;
    };
    for (std::string boundary;; change(true)) {
      scan.budget = static_cast<int64_t>(1 + random_() % 60);
      tree_.scan(&scan, skip, [&](const TreeEntry& entry) {
        if (entry.alive_at(revision)) listed.push_back(entry.name);
        return true;
      });
      ASSERT_GE(scan.budget, -30) << "a slice overran its budget by more than two paths and their leaves";
      if (!scan.resume) break;
      boundary = std::exchange(scan.resume, {}).value_or("");
      if (scan.descending) {
        scan.to = boundary;
      } else {
        scan.from = boundary;
      }
    }
    ASSERT_EQ(skipped + std::ssize(listed), std::ssize(expected));
    ASSERT_TRUE(!lists || listed == expected);
    ASSERT_EQ(tree_.live(), std::ranges::count_if(model_, [](const auto& pair) { return pair.second.alive(); }));
  }

 private:
  std::mt19937_64 random_;
  std::map<std::string, TreeEntry> model_;
  KeyTree<TreeEntry, 4, 5> tree_;
  int64_t revision_ = 100;
};

TEST(KeyTree, CountsAndListsLikeAModelWhileItGrowsAndShrinks) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    TreeAndModel both(seed);
    for (int step = 0; step < 6000; ++step) {
      both.change(step % 2000 < 700);
      if (step % 2300 == 600) both.rebuild();
      if (step % 20 == 0) {
        ASSERT_NO_FATAL_FAILURE(both.check_a_range()) << "seed " << seed << ", step " << step;
      }
    }
  }
}

TEST(KeyTree, ACountVisitsOnlyTheEndsAndTheLeavesThatChanged) {
  std::vector<TreeEntry> entries(50'000);
  KeyTree<TreeEntry> tree;
  for (size_t i = 0; i < entries.size(); ++i) {
    entries[i] = {std::to_string(100'000 + i), {2}};
    tree.insert(&entries[i]);
  }
  entries[30'000].toggles.push_back(3);
  tree.toggled(entries[30'000]);
  TreeScan scan{.from = "100010", .to = "149990", .budget = 3 * 128 + 3 * 64};
  int64_t count = 0;
  const auto skip = [&](int64_t live, int64_t changed) {
    if (changed <= 2) count += live;
    return changed <= 2;
  };
  tree.scan(&scan, skip, [&](const TreeEntry&) { return ++count > 0; });
  EXPECT_FALSE(scan.resume);
  EXPECT_EQ(count, 49'980);
}

TEST(KeySort, OrdersLikeAStringComparison) {
  std::mt19937_64 random(1);
  for (const size_t size : {0, 1, 2, 3, 50, 5000}) {
    std::set<std::string> keys;
    while (keys.size() < size) {
      keys.insert("shared" + std::string(random() % 3 * 7, '\0') + awkward_key(random, random() % 2 == 0 ? 2 : 20));
    }
    std::vector<TreeEntry> entries;
    std::vector<TreeEntry*> expected;
    entries.reserve(size);
    expected.reserve(size);
    for (const std::string& key : keys) expected.push_back(&entries.emplace_back(TreeEntry{key, {}}));
    std::vector<TreeEntry*> sorted = expected;
    std::ranges::shuffle(sorted, random);
    sort_by_key(std::span(sorted));
    EXPECT_EQ(sorted, expected) << size;
  }
}

}  // namespace
}  // namespace mvcc
