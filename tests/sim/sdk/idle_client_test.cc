// Scenarios for the identity of a client that stops writing.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "client/core.h"
#include "client/identity/envelope.h"
#include "conclave/mutex.h"
#include "conclave/nonblocking.h"
#include "sim/sdk/play.h"

namespace sim::sdk::idle_client_test {
namespace {

namespace internal = conclave::internal;

// Observes the result of the client's next write, through a connection of its own.
class NextResult {
 public:
  NextResult(Simulation& sim, const conclave::Client& client) : sim_(sim) {
    (void)client.put("password", "secret").or_throw();
    internal::Identity& identity = internal::Access::core(client).identity();
    internal::Ticket unused;
    EXPECT_EQ(identity.next(&unused), internal::Identity::Step::kIdentified);
    identity.finish(unused, internal::Identity::End::kRefused);
    unused.json.resize(unused.json.find(','));
    unused.json += R"(,"floor":1,"sequence":)" + std::to_string(unused.sequence + 1) + "}";
    request_ = internal::abandon_request(unused).body;
  }

  bool stored() const {
    const auto response = std::make_shared<std::string>();
    const auto collect = [response](const ResponsePart& part) { *response += part.bytes; };
    sim_.members->accept(0, {.path = "/v3/once/abandon"}, collect).lock()->receive(request_, true);
    sim_.scheduler.run_for(100ms);
    const bool found = response->find("response_") != std::string::npos;
    EXPECT_TRUE(found || response->find("below the client's floor") != std::string::npos) << *response;
    return found;
  }

 private:
  Simulation& sim_;
  std::string request_;
};

TEST(IdleClient, ReleasesItsResultsOnce) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    for (const bool lost : {false, true}) {
      const NextResult result(sim, client);
      ASSERT_TRUE(client.del("password", {.prev_kv = true}));
      ASSERT_TRUE(result.stored());
      if (lost) sim.network.lose_next_abandonment();
      sim.scheduler.run_for(7s);
      EXPECT_FALSE(result.stored());
    }
    EXPECT_FALSE(internal::Access::core(client).identity().take_release());
  });
}

TEST(IdleClient, ReleasesItsResultsAfterAnOutage) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    const NextResult result(sim, client);
    ASSERT_TRUE(client.commit(put("value")));
    sim.members->kill(0);
    sim.scheduler.run_for(30s);
    sim.members->recover(0);
    sim.scheduler.run_for(15s);
    EXPECT_FALSE(result.stored());
  });
}

TEST(IdleClient, ReleasesTheResultsOfConcurrentPuts) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    const NextResult result(sim, client);
    for (int i = 0; i < 10; ++i) conclave::nonblocking::put(client, "data", "", {}, [](const auto& /*unused*/) {});
    sim.scheduler.run_for(7s);
    EXPECT_FALSE(result.stored());
  });
}

TEST(ClosingClient, ReleasesItsResultsAlthoughTheFirstAttemptStalls) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    const NextResult result(sim, client);
    ASSERT_TRUE(client.del("password", {.prev_kv = true}));
    sim.network.lose_next_abandonment();
    ASSERT_TRUE(conclave::Client(client).close());
    EXPECT_FALSE(result.stored());
  });
}

TEST(ClosingClient, ReleasesTheResultOfAnAbandonedWrite) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    const NextResult result(sim, client);
    sim.network.lose_next_response();
    ASSERT_FALSE(client.commit(put("value"), {.timeout = 100ms}));
    ASSERT_TRUE(conclave::Client(client).close());
    EXPECT_FALSE(result.stored());
  });
}

TEST(ClosingClient, SendsNothingAfterAPlainPut) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.commit(put("first")));
    ASSERT_TRUE(client.put("data", "second"));
    const std::size_t received = sim.network.received_bytes();
    ASSERT_TRUE(conclave::Client(client).close());
    EXPECT_EQ(sim.network.received_bytes(), received);
  });
}

TEST(ClosingClient, KeepsItsTimeLimitsWhileTheClusterHangs) {
  for (const auto timeout : {20ms, 5000ms}) {
    play(Protocol::kIdentity, [timeout](Simulation& sim, const conclave::Client& client) {
      ASSERT_TRUE(client.commit(put("value")));
      sim.network.hold_requests(0, true);
      const Time began = sim.scheduler.now();
      EXPECT_TRUE(conclave::Client(client).close({.timeout = timeout}));
      const Time closed = sim.scheduler.now();
      EXPECT_LT(closed - began, std::min(timeout, 500ms) + 10ms);
      internal::Access::core(client).shut_down();
      EXPECT_LT(sim.scheduler.now() - closed, 200ms);
    });
  }
}

TEST(ClosingClient, RepeatsItsReleaseAtMostTwiceIfTheClusterIsSlow) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.commit(put("value")));
    sim.network.hold_requests(0, true);
    const std::size_t sent = sim.network.requests();
    ASSERT_TRUE(conclave::Client(client).close());
    internal::Access::core(client).shut_down();
    EXPECT_LE(sim.network.requests() - sent, 3U);
  });
}

TEST(ClosingClient, ReleasesItsResultsInTheDestructorIfACallbackClosedIt) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    const NextResult result(sim, client);
    conclave::nonblocking::del(client, "password", {.prev_kv = true}, [&client](const auto& deleted) {
      EXPECT_TRUE(deleted);
      EXPECT_TRUE(conclave::Client(client).close());
    });
    sim.scheduler.run_for(1s);
    ASSERT_TRUE(result.stored());
    internal::Access::core(client).shut_down();
    EXPECT_FALSE(result.stored());
  });
}

TEST(IdleClient, CommitsAfterAnEvictionWhicheverMemberIsFrozen) {
  for (std::size_t frozen = 0; frozen < 3; ++frozen) {
    play_on({.seed = 2, .size = 3}, [frozen](Simulation& sim, const conclave::Client& client) {
      ASSERT_EQ(internal::Access::core(client).endpoints().size(), 3U);
      const auto session = conclave::Session::open(client, {.ttl = 60s}).or_throw();
      const auto lock = conclave::Mutex(session, "lock").lock().or_throw();
      sim.scheduler.run_for(500ms);
      sim.members->evict_clients();
      sim.scheduler.run_for(1s);
      sim.network.hold_requests(frozen, true);
      sim.members->freeze(frozen);
      const auto done = lock.commit(put("value"), {.timeout = 20s});
      EXPECT_TRUE(done) << to_string(done.error());
      sim.members->recover(frozen);
      sim.network.hold_requests(frozen, false);
      sim.scheduler.run_for(3s);
      EXPECT_EQ(sim.history().changes("data").size(), 1U);
    });
  }
}

TEST(IdleClient, HoldsBackConcurrentWritesUntilItsIdIsConfirmed) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.put("other", ""));
    sim.members->evict_clients();
    sim.scheduler.run_for(6s);
    sim.network.lose_next_abandonment();
    sim.network.lose_next_request();
    conclave::nonblocking::commit(client, put("first"), {}, [](const auto& done) { EXPECT_TRUE(done); });
    sim.scheduler.run_for(100ms);
    EXPECT_TRUE(client.commit(put("second")));
    sim.scheduler.run_for(3s);
    EXPECT_EQ(sim.history().changes("data").size(), 2U);
  });
}

TEST(IdleClient, SkipsTheConfirmationIfTheTimeoutAllowsOnlyOneRoundTrip) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    sim.network.distance = 60ms;
    ASSERT_TRUE(client.put("data", "first"));
    for (int i = 0; i < 3; ++i) {
      sim.scheduler.run_for(6s);
      const auto done = client.commit(put("periodic"), {.timeout = 220ms});
      EXPECT_TRUE(done) << to_string(done.error());
    }
  });
}

TEST(IdleClient, ConfirmsItsIdAlthoughItsLastWriteWasSlow) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.put("other", "first"));
    sim.members->kill(0);
    conclave::nonblocking::put(client, "other", "slow", {}, [](const auto& done) { EXPECT_TRUE(done); });
    sim.scheduler.run_for(2s);
    sim.members->recover(0);
    sim.scheduler.run_for(10s);
    sim.members->evict_clients();
    sim.scheduler.run_for(1s);
    sim.network.lose_next_response();
    const auto done = client.commit(put("value"));
    EXPECT_TRUE(done) << to_string(done.error());
  });
}

TEST(IdleClient, DoesNotSendAWriteIfTheConfirmationTimesOut) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.put("other", ""));
    sim.scheduler.run_for(6s);
    sim.network.hold_requests(0, true);
    EXPECT_EQ(client.commit(put("unsent"), {.timeout = 100ms}).error().outcome, conclave::Outcome::kNothingHappened);
    sim.network.hold_requests(0, false);
    EXPECT_TRUE(client.commit(put("later")));
    EXPECT_EQ(sim.history().changes("data").size(), 1U);
  });
}

}  // namespace
}  // namespace sim::sdk::idle_client_test
