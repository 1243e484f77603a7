// Scripted scenarios for views: synchronization, the time of snapshots, and crashed instances.
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "client/calls/drivers.h"
#include "conclave/lease.h"
#include "conclave/service_catalog.h"
#include "sim/sdk/play.h"
#include "watch/follower.h"

namespace sim::sdk::views_test {
namespace {

using conclave::Client;
using conclave::Discovery;
using conclave::ServiceCatalog;
namespace internal = conclave::internal;

// Follows the keys below "k/", and takes changes only in allow().
class LaggingFollower {
 public:
  explicit LaggingFollower(const Client& client) : core_(internal::Access::core(client)) {
    internal::Follower::Hooks hooks;
    hooks.on_list = [](const internal::Listing&) {};
    hooks.on_batch = [this](const conclave::WatchBatch& batch) {
      for (const auto& event : batch.events) batches += event.type == conclave::EventType::kPut ? '+' : '-';
      batches += ' ';
    };
    hooks.has_room = [this] { return allowed_-- > 0; };
    follower_ = std::make_shared<internal::Follower>(core_.shared_from_this(), internal::follow_prefix("k/"), hooks);
    follower_->start();
  }
  ~LaggingFollower() { follower_->end(); }

  void allow(int revisions) {
    allowed_ = revisions;
    follower_->resume();
  }
  bool sync() { return internal::block(core_, follower_->sync(internal::Limit(internal::after(1s)))).has_value(); }

  std::string batches;

 private:
  internal::Core& core_;
  std::shared_ptr<internal::Follower> follower_;
  int allowed_ = 0;
};

void add_instances(const Client& client, int first, int count, conclave::LeaseId lease = {}) {
  for (int id = first; id < first + count;) {
    conclave::Txn txn;
    for (const int end = std::min(id + 100, first + count); id < end; ++id) {
      txn.then(conclave::op::put("/services/pay/" + std::to_string(id), R"({"v":1,"address":"h","port":1,"start":"s"})",
                                 {.lease = lease}));
    }
    ASSERT_TRUE(client.commit(txn));
  }
}

struct BothViews {
  explicit BothViews(const Client& client)
      : discovery(Discovery::open(client, {.service = "pay"}).or_throw()),
        catalog(ServiceCatalog::open(client).or_throw()) {
    EXPECT_TRUE(discovery.wait_ready() && catalog.wait_ready());
  }
  std::vector<std::shared_ptr<const conclave::InstanceList>> lists() const {
    return {discovery.snapshot(), catalog.snapshot()->services.at("pay")};
  }

  Discovery discovery;
  ServiceCatalog catalog;
};

TEST(Scenario, SyncWaitsForEachKindOfChangeButNotForOtherKeys) {
  play([](Simulation& sim, const Client& client) {
    ASSERT_TRUE(client.put("k/a", "") && client.put("k/b", ""));
    LaggingFollower follower(client);
    ASSERT_TRUE(follower.sync());
    const std::vector<std::vector<Edit>> cases{
        {{"k/a", "1"}, {"k/b", "1"}}, {{"k/a"}, {"k/c", "1"}}, {{"k/b"}, {"k/c"}}};
    for (const auto& edits : cases) {
      for (const Edit& edit : edits) sim.members->write({edit});
      const auto last = client.put("other", "").or_throw().revision;
      for (const Edit& edit : edits) {
        EXPECT_FALSE(follower.sync()) << edit.key;
        follower.allow(1);
      }
      EXPECT_TRUE(follower.sync());
      EXPECT_EQ(sim.history().revision(), number(last));
    }
  });
}

TEST(Scenario, AKeyThatWasDeletedBeforeASyncDoesNotAppearAfterIt) {
  play([](Simulation& sim, const Client& client) {
    LaggingFollower follower(client);
    ASSERT_TRUE(follower.sync());
    ASSERT_TRUE(client.put("k/a", "1") && client.put("k/a", "2") && client.del("k/a") && client.put("other", ""));
    ASSERT_TRUE(follower.sync());
    ASSERT_TRUE(client.put("k/b", ""));
    sim.scheduler.run_for(1s);
    follower.allow(4);
    EXPECT_EQ(follower.batches, "++- + ");
  });
}

TEST(Scenario, SyncFailsWithoutAQuorum) {
  play_on({.size = 3}, [](Simulation& sim, const Client& client) {
    const auto catalog = ServiceCatalog::open(client).or_throw();
    ASSERT_TRUE(catalog.sync());
    for (const std::size_t member : {1U, 2U}) sim.members->isolate(member);
    const Time began = sim.scheduler.now();
    EXPECT_FALSE(catalog.sync());
    EXPECT_LT(sim.scheduler.now() - began, internal::Access::core(client).call_timeout() + 1s);
  });
}

TEST(Scenario, ASmallViewPublishesConsecutiveChangesAtOnce) {
  play([](Simulation& sim, const Client& client) {
    const BothViews views(client);
    sim.scheduler.run_for(1s);
    for (int count = 1; count <= 20; ++count) {
      add_instances(client, count, 1);
      sim.scheduler.run_for(10ms);
      for (const auto& list : views.lists()) ASSERT_EQ(std::ssize(list->instances), count);
    }
  });
}

TEST(Scenario, ALargeViewBatchesChangesAndSyncWaitsForTheBatch) {
  play(Protocol::kIdentity, [](Simulation& sim, const Client& client) {
    add_instances(client, 0, 2500);
    const BothViews views(client);
    const Time began = sim.scheduler.now();
    std::set<conclave::Revision> of_discovery;
    std::set<conclave::Revision> of_catalog;
    while (sim.scheduler.now() < began + 500ms) {
      add_instances(client, 0, 1);
      of_discovery.insert(views.discovery.snapshot()->revision);
      of_catalog.insert(views.catalog.snapshot()->revision);
    }
    EXPECT_NEAR(static_cast<double>(of_discovery.size()), 10, 3);
    EXPECT_NEAR(static_cast<double>(of_catalog.size()), 10, 3);
    for (int round = 0; round < 3; ++round) {
      add_instances(client, 0, 1);
      ASSERT_TRUE(views.catalog.sync());
      EXPECT_EQ(number(views.catalog.snapshot()->revision), sim.history().revision());
    }
  });
}

TEST(Scenario, FourSuccessorsReplaceFourCrashedInstancesWheneverTheyRegister) {
  for (int early = 0; early <= 4; ++early) {
    play(Protocol::kIdentity, [early](Simulation& sim, const Client& client) {
      const BothViews views(client);
      for (int id = 0; id < 4; ++id) add_instances(client, id, 1, conclave::grant_lease(client, 10s).or_throw().id);
      sim.scheduler.run_for(5s);
      add_instances(client, 10, early);
      sim.scheduler.run_for(8s);
      for (int successors = early; successors <= 4; ++successors) {
        for (const auto& list : views.lists())
          EXPECT_EQ(std::ranges::count_if(list->instances, &conclave::Instance::expiry_protected), 4 - successors);
        add_instances(client, 10 + successors, 1);
        sim.scheduler.run_for(1s);
      }
    });
  }
}

TEST(Scenario, ACatalogRemembersItsLastLossesAndNoShutdown) {
  play(Protocol::kIdentity, [](Simulation& sim, const Client& client) {
    const BothViews views(client);
    add_instances(client, 0, 1005, conclave::grant_lease(client, 5s).or_throw().id);
    {
      conclave::Registry registry{client};
      ASSERT_TRUE(registry.add({.service = "pay", .address = "h", .port = 1}).or_throw().wait_ready());
    }
    sim.scheduler.run_for(30s);
    const auto lost = views.catalog.lost_instances();
    ASSERT_EQ(lost.size(), 1000U);
    EXPECT_EQ(lost.back().number, 1005U);
    EXPECT_TRUE(lost.back().age > 20s && lost.back().age < 30s);
  });
}

}  // namespace
}  // namespace sim::sdk::views_test
