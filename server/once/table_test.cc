#include "once/table.h"

#include <gtest/gtest.h>

#include <vector>

#include "base/memory_disk.h"
#include "once/entries_test.h"
#include "store/test_support.h"

namespace once {
namespace {

constexpr int64_t kClientsThatFit = 16'384;

class TableTest : public testing::Test {
 protected:
  void SetUp() override {
    store::test::make_folder(disk_);
    store_ = store::test::open_store(disk_).value();
    table_.enable();
  }
  std::vector<ClientId> add(int64_t count, const std::string& user = "") {
    std::vector<ClientId> ids;
    for (; count > 0; --count) table_.add(ids.emplace_back(ClientId{++index_, 77}), user);
    return ids;
  }
  void use(const ClientId& id, size_t response_bytes = 0) {
    Client* client = table_.find(id);
    ASSERT_NE(client, nullptr);
    client->advance(test::identity("c", 1), ++index_);
    if (response_bytes > 0) client->record(index_, 0, std::string(response_bytes, 'r'));
    table_.changed(id);
  }
  int64_t known(const std::vector<ClientId>& ids) {
    return std::ranges::count_if(ids, [this](const ClientId& id) { return table_.find(id) != nullptr; });
  }
  void save_and_load() {
    const Table::Stats stats = table_.stats();
    const uint64_t hash = table_.hash();
    {
      const auto txn = store_->begin().value();
      ASSERT_TRUE(table_.save(*txn) && txn->commit());
    }
    EXPECT_FALSE(table_.has_unsaved_changes());
    table_ = Table::load(*store_).value();
    EXPECT_EQ(table_.hash(), hash);
    EXPECT_EQ(table_.stats().enabled, stats.enabled);
    EXPECT_EQ(table_.stats().clients, stats.clients);
    EXPECT_EQ(table_.stats().bytes, stats.bytes);
  }

  MemoryDisk disk_;
  std::unique_ptr<store::Store> store_;
  Table table_;
  int64_t index_ = 0;
};

TEST_F(TableTest, LeavesTheStoreAndTheHashAloneUntilItIsEnabled) {
  table_ = Table::load(*store_).value();
  save_and_load();
  EXPECT_FALSE(table_.enabled());
  EXPECT_EQ(table_.hash(), 0U);
  EXPECT_TRUE(store_->load_clients()->empty());
  table_.enable();
  table_.enable();
  save_and_load();
  EXPECT_TRUE(table_.enabled());
  EXPECT_NE(table_.hash(), 0U);
}

TEST_F(TableTest, AnIdNeedsItsRandomPart) {
  const ClientId id = add(1)[0];
  EXPECT_EQ(known({id}), 1);
  EXPECT_EQ(known({{id.index, id.random + 1}, {id.index + 1, id.random}, {0, 0}}), 0);
}

TEST_F(TableTest, EvictsTheLeastRecentlyUsedAlsoAfterLoading) {
  const auto ids = add(kClientsThatFit);
  EXPECT_EQ(table_.take_evictions(), 0);
  use(ids[1]);
  use(ids[0]);
  add(1);
  EXPECT_EQ(table_.take_evictions(), 1);
  EXPECT_EQ(known({ids[2]}), 0);
  save_and_load();
  add(kClientsThatFit - 3);
  EXPECT_EQ(known(ids), 2);
  EXPECT_EQ(known({ids[0], ids[1]}), 2);
  add(1);
  EXPECT_EQ(known({ids[1]}), 0);
  EXPECT_EQ(known({ids[0]}), 1);
  save_and_load();
  EXPECT_EQ(std::ssize(*store_->load_clients()), kClientsThatFit + 1);
}

TEST_F(TableTest, AGrowingClientEvictsAsManyAsItNeeds) {
  const auto ids = add(kClientsThatFit);
  use(ids[0], 3 * kClientBaseBytes - kResultBaseBytes);
  EXPECT_EQ(table_.take_evictions(), 3);
  EXPECT_EQ(known({ids[1], ids[2], ids[3]}), 0);
  EXPECT_EQ(table_.stats().bytes, 16 << 20);
}

TEST_F(TableTest, NoUserIsReducedBelowAnEqualShare) {
  const auto idle = add(10, "idle");
  const auto first = add(2 * kClientsThatFit, "first");
  EXPECT_EQ(known(first), kClientsThatFit - 10);
  save_and_load();
  const auto second = add(kClientsThatFit, "second");
  EXPECT_EQ(known(idle), 10);
  EXPECT_EQ(known(first), (kClientsThatFit - 10) / 2);
  EXPECT_EQ(known(second), (kClientsThatFit - 10) / 2);
}

TEST_F(TableTest, AClientThatIsTheLargestShareEvictsItself) {
  const auto others = add(10, "other");
  const auto large = add(1, "large");
  use(large[0], kTableBytesMax);
  EXPECT_EQ(known(large), 0);
  EXPECT_EQ(known(others), 10);
  save_and_load();
}

TEST_F(TableTest, TheHashFollowsEveryChangeAndRemoval) {
  const uint64_t empty = table_.hash();
  const auto kept = add(2, "kept");
  const uint64_t registered = table_.hash();
  use(kept[0], 10);
  const uint64_t used = table_.hash();
  EXPECT_NE(registered, empty);
  EXPECT_NE(used, registered);
  auto removed = add(2, "removed");
  save_and_load();
  use(removed[0], 10);
  removed.push_back(add(1, "removed")[0]);  // never saved
  table_.remove_clients_of("removed");
  table_.remove_clients_of("unknown");
  EXPECT_EQ(known(removed), 0);
  EXPECT_EQ(table_.hash(), used);
  table_.remove_all_clients();
  save_and_load();
  EXPECT_EQ(table_.hash(), empty);
  EXPECT_EQ(table_.stats().bytes, 0);
  EXPECT_TRUE(table_.enabled());
}

TEST_F(TableTest, ARowThatCannotBeDecodedIsCorruption) {
  {
    const auto txn = store_->begin().value();
    ASSERT_TRUE(txn->put_client(5, "\xff") && txn->commit());
  }
  const auto loaded = Table::load(*store_);
  ASSERT_FALSE(loaded);
  EXPECT_EQ(loaded.error(), (Error{Code::kDataLoss, "cannot decode the stored client 5"}));
}

}  // namespace
}  // namespace once
