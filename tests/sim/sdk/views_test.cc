// Scripted scenarios for views: synchronization, the time of snapshots, crashed instances, and members that lag.
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "client/calls/drivers.h"
#include "conclave/config.h"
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

// Leaves the client with the first `count` members as its endpoints, and with member 0 in use.
void use_members(const Client& client, std::size_t count) {
  internal::Endpoints& endpoints = internal::Access::core(client).endpoints();
  std::uint64_t active = 0;
  for (std::size_t member = 0; member < count; ++member)
    active |= internal::endpoint_bit(endpoints.find_or_add(ClientNetwork::url(member), active).value());
  endpoints.set_active(active);
  endpoints.move_to(endpoints.find_or_add(ClientNetwork::url(0), active).value());
}

// Runs `script` on clusters of three, with both protocols. The seeds vary which member leads.
void play_on_three(const Script& script) {
  for (const bool etcd_features : {true, false}) {
    for (std::uint64_t seed = 1; seed <= 4; ++seed)
      play_on({.seed = seed, .size = 3, .etcd_features = etcd_features}, script);
  }
}

void add_instance_unseen_by_member_0(Simulation& sim) {
  sim.members->stop_applying(0);
  sim.members->write({{"/services/pay/new", R"({"v":1,"address":"h","port":1})"}});
}

TEST(Scenario, AViewLeavesAMemberThatStopsApplying) {
  play_on_three([](Simulation& sim, const Client& client) {
    use_members(client, 3);
    const BothViews views(client);
    sim.scheduler.run_for(1s);
    add_instance_unseen_by_member_0(sim);
    EXPECT_TRUE(sim.scheduler.run_until([&] { return views.discovery.staleness() > 0ms; }, 8s));
    sim.scheduler.run_for(1s);
    ASSERT_EQ(views.discovery.snapshot()->instances.size(), 1U);
    EXPECT_TRUE(views.catalog.snapshot()->services.contains("pay"));
    EXPECT_FALSE(sim.scheduler.run_until([&] { return views.discovery.staleness() > 0ms; }, 60s));
  });
}

TEST(Scenario, AViewIsStaleForAsLongAsItsOnlyMemberDoesNotApply) {
  play_on_three([](Simulation& sim, const Client& client) {
    use_members(client, 1);
    const BothViews views(client);
    const auto watch = conclave::Watch::open(client, {.key = "/services/", .prefix = true}).or_throw();
    sim.scheduler.run_for(1s);
    add_instance_unseen_by_member_0(sim);
    sim.scheduler.run_for(8s);
    const std::size_t requests = sim.network.requests();
    EXPECT_FALSE(sim.scheduler.run_until([&] { return views.discovery.staleness() == 0ms; }, 60s));
    EXPECT_GT(views.catalog.staleness(), 60s);
    EXPECT_GT(watch.lag(), 60s);
    EXPECT_LT(sim.network.requests() - requests, 90U);
    EXPECT_LT(sim.network.streams_opened(), 16U);  // 3 at first, 5 after failed checks, and one every 15 s

    sim.members->recover(0);
    sim.scheduler.run_for(2s);
    EXPECT_EQ(views.discovery.staleness(), 0ms);
    EXPECT_EQ(views.discovery.snapshot()->instances.size(), 1U);
  });
}

// By the first lag check, the member knows of its stall. It refuses the read at once, but keeps its streams.
TEST(Scenario, AViewDoesNotTrustAMemberThatRefusesItsLagCheck) {
  for (const std::size_t endpoints : {1U, 3U}) {
    play_on_three([endpoints](Simulation& sim, const Client& client) {
      use_members(client, endpoints);
      const BothViews views(client);
      sim.members->impair(0, Members::Defect::kHungLog);
      sim.members->write({{"other", ""}});
      sim.scheduler.run_for(15s);
      sim.members->write({{"/services/pay/new", R"({"v":1,"address":"h","port":1})"}});
      const std::size_t requests = sim.network.requests();
      sim.scheduler.run_for(30s);
      EXPECT_LT(sim.network.requests() - requests, 45U);
      if (endpoints == 1) {
        EXPECT_GT(views.discovery.staleness(), 30s);
      } else {
        EXPECT_EQ(views.discovery.snapshot()->instances.size(), 1U);
        EXPECT_EQ(views.discovery.staleness(), 0ms);
      }
    });
  }
}

TEST(Scenario, OneRefusedLagCheckDoesNotDisturbAView) {
  play([](Simulation& sim, const Client& client) {
    const auto view = Discovery::open(client, {.service = "pay"}).or_throw();
    ASSERT_TRUE(view.wait_ready());
    sim.scheduler.run_for(7s);  // its streams have been merged
    const std::size_t streams = sim.network.streams_opened();
    sim.network.refuse_next_read();
    EXPECT_FALSE(sim.scheduler.run_until([&] { return view.staleness() > 0ms; }, 6s));
    EXPECT_EQ(sim.network.streams_opened(), streams);

    sim.network.refuse_next_read();
    sim.network.refuse_next_read();
    EXPECT_TRUE(sim.scheduler.run_until([&] { return view.staleness() > 0ms; }, 7s));
  });
}

TEST(Scenario, AViewIsFreshAgainAfterALostLagCheckAndLostStreams) {
  for (int streams = 1; streams <= 3; ++streams) {
    play([streams](Simulation& sim, const Client& client) {
      const auto view = Discovery::open(client, {.service = "pay"}).or_throw();
      ASSERT_TRUE(view.wait_ready());
      sim.scheduler.run_for(7s);  // its streams have been merged
      sim.network.lose_next_read();
      for (int i = 0; i < streams; ++i) sim.network.lose_next_watch();
      ASSERT_TRUE(sim.scheduler.run_until([&] { return view.staleness() > 0ms; }, 8s));
      for (int i = 0; i < 12; ++i) {  // events keep the stream from being renewed
        add_instances(client, i, 1);
        sim.scheduler.run_for(1s);
      }
      EXPECT_EQ(view.staleness(), 0ms) << streams;
    });
  }
}

TEST(Scenario, IdleViewsAreNeverStaleAndShareTheirChecks) {
  for (const std::size_t endpoints : {1U, 3U}) {
    play_on_three([endpoints](Simulation& sim, const Client& client) {
      use_members(client, endpoints);
      std::vector<Discovery> views;
      const auto any_stale = [&views] {
        return std::ranges::any_of(views, [](const Discovery& view) { return view.staleness() > 0ms; });
      };
      const auto requests_per_minute = [&](std::size_t count) {
        while (views.size() < count) {
          views.push_back(Discovery::open(client, {.service = "s" + std::to_string(views.size())}).or_throw());
          EXPECT_TRUE(views.back().wait_ready());
        }
        EXPECT_FALSE(sim.scheduler.run_until(any_stale, 20s));  // the streams merge
        const std::size_t before = sim.network.requests();
        EXPECT_FALSE(sim.scheduler.run_until(any_stale, 60s));
        return static_cast<double>(sim.network.requests() - before);
      };
      const double of_one = requests_per_minute(1);
      EXPECT_LT(of_one, 60);  // up to 30 probes, 12 pings, 12 reads and 4 renewals
      EXPECT_NEAR(requests_per_minute(20), of_one, 4);
    });
  }
}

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

TEST(Scenario, CrashedInstancesAreUsableOnlyUntilASuccessorRegisters) {
  play(Protocol::kIdentity, [](Simulation& sim, const Client& client) {
    const BothViews views(client);
    for (int id = 0; id < 4; ++id) add_instances(client, id, 1, conclave::grant_lease(client, 10s).or_throw().id);
    sim.scheduler.run_for(13s);
    for (int successors = 0; successors <= 2; ++successors) {
      for (const auto& list : views.lists()) {
        EXPECT_EQ(std::ssize(list->instances), 4 + successors);
        for (const auto& one : list->instances) EXPECT_EQ(one.usable(), successors == 0 || !one.expiry_protected);
      }
      add_instances(client, 10 + successors, 1);
      sim.scheduler.run_for(1s);
    }
  });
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

TEST(Scenario, OnlyAReloaderThatAllowsItFollowsTheDeletionOfAllKeys) {
  play([](Simulation& sim, const Client& client) {
    using Reloader = conclave::ConfigReloader<std::size_t>;
    ASSERT_TRUE(client.put("app/key", "value"));
    conclave::ConfigOptions<std::size_t> options{.prefix = "app/", .settle = 500ms};
    options.bind = [](const conclave::ConfigSet& set) -> conclave::Result<std::size_t> { return set.values().size(); };
    const Reloader keeping = Reloader::open(client, options).or_throw();
    options.allow_empty = true;
    const Reloader following = Reloader::open(client, options).or_throw();
    sim.scheduler.run_for(1s);
    ASSERT_TRUE(client.del("app/key"));
    sim.scheduler.run_for(700ms);
    EXPECT_EQ(following.snapshot()->value, 0U);
    sim.scheduler.run_for(5s);
    EXPECT_EQ(keeping.snapshot()->value, 1U);
  });
}

}  // namespace
}  // namespace sim::sdk::views_test
