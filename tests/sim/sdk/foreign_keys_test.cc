// Scenarios for keys below a queue's name that are not items.
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <string>

#include "conclave/queue.h"
#include "sim/sdk/play.h"

namespace sim::sdk::foreign_keys_test {
namespace {

using conclave::Client;
using conclave::Queue;

void put_records(const Client& client, const std::string& prefix, int count) {
  for (int n = 0; n < count;) {
    conclave::Txn txn;
    for (const int end = std::min(n + 100, count); n < end; ++n)
      txn.then(conclave::op::put(prefix + std::to_string(n), "record"));
    ASSERT_TRUE(client.commit(txn));
  }
}

TEST(ForeignKeys, AreListedOnceAndNotForEachPop) {
  play([](Simulation& sim, const Client& client) {
    put_records(client, "q/", 1000);
    EXPECT_EQ(Queue(client, "q").try_pop().or_throw(), std::nullopt);
    for (int round = 0; round < 3; ++round) {
      ASSERT_TRUE(Queue(client, "q").push("item"));
      const std::size_t before = sim.network.received_bytes();
      EXPECT_EQ(Queue(client, "q").pop().or_throw(), "item");
      EXPECT_LT(sim.network.received_bytes() - before, 3000U);
    }
  });
}

TEST(ForeignKeys, DoNotStarveAConsumerWhoseCallsEndDuringTheListing) {
  play([](Simulation& sim, const Client& client) {
    put_records(client, "q/", 2000);
    const Queue queue(client, "q");
    ASSERT_TRUE(queue.push("item"));
    sim.network.distance = 10ms;
    const Time before = sim.scheduler.now();
    ASSERT_TRUE(client.get("other"));
    const auto five_reads = std::chrono::ceil<std::chrono::milliseconds>(5 * (sim.scheduler.now() - before));
    std::string item;
    for (int calls = 0; calls < 50 && item.empty(); ++calls) item = queue.pop({.timeout = five_reads}).value_or("");
    EXPECT_EQ(item, "item");
  });
}

TEST(ForeignKeys, InOneDirectoryCostAPriorityQueueOnePage) {
  play([](Simulation& sim, const Client& client) {
    put_records(client, "q/0/", 1000);
    const conclave::PriorityQueue queue(client, "q");
    ASSERT_TRUE(queue.push("item", 10'000));
    const std::size_t before = sim.network.received_bytes();
    EXPECT_EQ(queue.pop().or_throw(), "item");
    EXPECT_LT(sim.network.received_bytes() - before, 8000U);
  });
}

TEST(ForeignKeys, DoNotHideAnItemThatARestoreBringsBack) {
  for (const bool new_cluster_id : {true, false}) {
    play([new_cluster_id](Simulation& sim, const Client& client) {
      const Queue queue(client, "q");
      ASSERT_TRUE(queue.push("item") && client.put("q/config", ""));
      sim.members->back_up();
      EXPECT_EQ(queue.pop().or_throw(), "item");
      EXPECT_EQ(queue.try_pop().or_throw(), std::nullopt);
      sim.members->restore(new_cluster_id);
      for (int i = 0; i < 20; ++i) {  // without a new cluster ID, these revisions hide the restore
        sim.members->write({{"other", ""}});
        sim.scheduler.run_for(100ms);
      }
      EXPECT_EQ(queue.pop({.timeout = new_cluster_id ? 10s : 130s}).or_throw(), "item");
    });
  }
}

}  // namespace
}  // namespace sim::sdk::foreign_keys_test
