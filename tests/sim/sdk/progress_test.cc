// Scenarios in which a connection or a member stays alive but is silent or slow.
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <string>

#include "client/core.h"
#include "client/login.h"
#include "conclave/discovery.h"
#include "conclave/mutex.h"
#include "conclave/queue.h"
#include "conclave/watch.h"
#include "sim/sdk/play.h"

namespace sim::sdk::progress_test {
namespace {

using conclave::Client;
using conclave::internal::Access;
using conclave::internal::BootClock;

// On three members, with both protocols, and with one endpoint and three.
void play_everywhere(Plan plan, const Script& script) {
  plan.cluster.size = 3;
  for (const std::size_t endpoints : {1U, 3U}) {
    SCOPED_TRACE(std::to_string(endpoints) + " endpoints");
    plan.endpoints = endpoints;
    for (const bool etcd_features : {false, true}) {
      plan.cluster.etcd_features = etcd_features;
      play_plan(plan, script);
    }
  }
}

TEST(Progress, ALoginThatVanishesCostsNoLock) {
  play_everywhere({.cluster = {.authentication = true}}, [](Simulation& sim, const Client& client) {
    const auto session = conclave::Session::open(client).or_throw();
    const auto lock = conclave::Mutex(session, "lock").lock().or_throw();
    sim.scheduler.run_for(3s);  // the next keepalive is almost due
    ASSERT_TRUE(Access::core(client).login()->renew(BootClock::now()));
    sim.network.lose_next_login();
    const Time began = sim.scheduler.now();
    EXPECT_TRUE(client.get("key"));
    EXPECT_LT(sim.scheduler.now() - began, 2500ms);
    sim.scheduler.run_for(20s);
    EXPECT_TRUE(lock.held());
  });
}

// A login that waits in a member's queue looks like one that has vanished.
TEST(Progress, ASilentLoginIsRepeatedRarelyHoweverManyCallsWait) {
  play_everywhere({.cluster = {.authentication = true}}, [](Simulation& sim, const Client& client) {
    for (int i = 0; i < 3; ++i) sim.network.lose_next_login();
    const Time began = sim.scheduler.now();
    int failed = 0;
    while (!client.get("key", {.call = {.timeout = 500ms}})) ASSERT_LT(++failed, 300);
    EXPECT_EQ((sim.scheduler.now() - began) / 1s, 14);  // the copies follow after 2, 6 and 14 s
  });
}

TEST(Progress, TwoSilentLoginsCostAtMostTwoCallTimeouts) {
  for (const std::chrono::milliseconds timeout : {2s, 5s}) {
    play_everywhere({.cluster = {.authentication = true}, .call_timeout = timeout},
                    [](Simulation& sim, const Client& client) {
                      for (int i = 0; i < 2; ++i) sim.network.lose_next_login();
                      EXPECT_TRUE(client.get("key") || client.get("key"));
                    });
  }
}

TEST(Progress, AnUnlimitedCallTimeoutDelaysNothing) {
  for (const std::chrono::milliseconds timeout : {std::chrono::milliseconds::max(), std::chrono::milliseconds(24h)}) {
    play_everywhere({.call_timeout = timeout}, [](Simulation& sim, const Client& client) {
      for (int i = 0; i < 2; ++i) sim.network.lose_next_read();
      const auto view = conclave::Discovery::open(client, {.service = "orders"}).or_throw();
      EXPECT_TRUE(view.wait_ready({.timeout = 20s}));

      const auto session = conclave::Session::open(client).or_throw();
      for (int i = 0; i < 4; ++i) sim.network.lose_next_request();
      EXPECT_TRUE(conclave::Mutex(session, "lock").lock({.timeout = 20s}));
    });
  }
}

TEST(Progress, AnUnlimitedCallTimeoutAllowsSlowResponses) {
  play_everywhere({.call_timeout = std::chrono::milliseconds::max()}, [](Simulation& sim, const Client& client) {
    sim.network.distance = 180ms;
    EXPECT_TRUE(client.get("key", {.call = {.timeout = 24h * 365 * 100}}));
    EXPECT_NE(client.metrics().find("attempts_total{method=\"kv/range\"} 1\n"), std::string::npos);
    ASSERT_TRUE(conclave::Queue(client, "queue").push("item", {.timeout = 1min}));
    EXPECT_EQ(conclave::Queue(client, "queue").pop().or_throw(), "item");
  });
}

TEST(Progress, AWriteThatCannotBeRepeatedEndsWithoutATimeout) {
  play_plan({.cluster = {.etcd_features = true}, .call_timeout = 24h}, [](Simulation& sim, const Client& client) {
    ASSERT_TRUE(client.put("data", "first"));
    sim.network.lose_next_response();
    const Time began = sim.scheduler.now();
    const auto done = client.commit(conclave::Txn().then(conclave::op::put("data", "second")), {.timeout = 5min});
    EXPECT_LT(sim.scheduler.now() - began, 35s);
    ASSERT_FALSE(done);
    EXPECT_EQ(done.error().outcome, conclave::Outcome::kMayHaveHappened);
    EXPECT_EQ(sim.history().changes("data").size(), 2U);
  });
}

// Processes orders through the leader at first, and notes each change of the member in use.
class Orders {
 public:
  Orders(Simulation& sim, const Client& client)
      : sim_(sim), endpoints_(Access::core(client).endpoints()), client_(client) {
    for (std::size_t i = 0; i < endpoints_.size(); ++i) {
      if (endpoints_.url(i) == ClientNetwork::url(leader)) endpoints_.move_to(i);
    }
  }

  // Returns the mean time of an order.
  Time run_for(Time time) {
    int orders = 0;
    Time busy{};
    for (const Time end = sim_.scheduler.now() + time; sim_.scheduler.now() < end; ++orders) {
      const std::size_t before = endpoints_.choose(0);
      const Time began = sim_.scheduler.now();
      auto lock = conclave::Mutex(session_, "lock").lock().or_throw();
      EXPECT_TRUE(lock.commit(conclave::Txn().then(conclave::op::put("order", ""))));
      EXPECT_TRUE(lock.unlock());
      busy += sim_.scheduler.now() - began;
      sim_.scheduler.run_for(20ms);  // still often enough to look for the leader
      moves += endpoints_.choose(0) != before ? 1 : 0;
    }
    return busy / orders;
  }

  Simulation& sim_;
  const std::size_t leader = sim_.members->leader().value_or(0);
  int moves = 0;

 private:
  conclave::internal::Endpoints& endpoints_;
  const Client& client_;
  const conclave::Session session_ = conclave::Session::open(client_, {.ttl = 60s}).or_throw();
};

TEST(Progress, AClientLeavesASlowLeaderAndDoesNotReturn) {
  for (const bool etcd_features : {false, true}) {
    play_plan({.cluster = {.size = 3, .etcd_features = etcd_features}, .endpoints = 3},
              [](Simulation& sim, const Client& client) {
                Orders orders(sim, client);
                const Time healthy = orders.run_for(1s);
                sim.members->impair(orders.leader, Members::Defect::kSlowDisk);
                orders.run_for(10s);
                EXPECT_LT(orders.run_for(15s), 2 * healthy);
                EXPECT_EQ(orders.moves, 1);
                EXPECT_EQ(sim.members->leader(), orders.leader);
              });
  }
}

TEST(Progress, WatchesFollowTheCallsToAFasterMember) {
  play_plan({.cluster = {.size = 3}, .endpoints = 3}, [](Simulation& sim, const Client& client) {
    Orders orders(sim, client);
    auto watch = conclave::Watch::open(client, {.key = "watched"}).or_throw();
    ASSERT_TRUE(watch.wait_ready());
    sim.members->impair(orders.leader, Members::Defect::kSlowDisk);
    orders.run_for(8s);
    const Time began = sim.scheduler.now();
    ASSERT_TRUE(client.put("watched", "value"));
    EXPECT_TRUE(watch.next());
    EXPECT_LT(sim.scheduler.now() - began, 100ms);
  });
}

TEST(Progress, ADistantClientTriesAMemberThatDoesNotApplyOnlyOnce) {
  play_plan({.cluster = {.size = 3}, .endpoints = 3}, [](Simulation& sim, const Client& client) {
    const Orders orders(sim, client);
    sim.network.distance = 30ms;
    sim.members->stop_applying((orders.leader + 1) % 3);
    int stalls = 0;
    for (const Time end = sim.scheduler.now() + 200s; sim.scheduler.now() < end; sim.scheduler.run_for(300ms)) {
      const Time began = sim.scheduler.now();
      ASSERT_TRUE(client.put("key", "value"));
      stalls += sim.scheduler.now() - began > 900ms ? 1 : 0;
    }
    EXPECT_EQ(stalls, 1);
  });
}

TEST(Progress, AClientComparesEquallySlowMembersOnlyOnceAMinute) {
  play_plan({.cluster = {.size = 3}, .endpoints = 3}, [](Simulation& sim, const Client& client) {
    Orders orders(sim, client);
    for (std::size_t member = 0; member < 3; ++member) sim.members->impair(member, Members::Defect::kSlowDisk);
    orders.run_for(15s);
    EXPECT_EQ(orders.moves, 3);  // to each follower, and back
    orders.run_for(45s);
    EXPECT_EQ(orders.moves, 3);
  });
}

}  // namespace
}  // namespace sim::sdk::progress_test
