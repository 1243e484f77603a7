// Scripted forms of the faults that random runs have found, because a seed's run changes with the code.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <stop_token>
#include <vector>

#include "client/core.h"
#include "conclave/barrier.h"
#include "conclave/config_publisher.h"
#include "conclave/counter.h"
#include "conclave/mutex.h"
#include "conclave/nonblocking.h"
#include "conclave/registry.h"
#include "conclave/semaphore.h"
#include "conclave/watch.h"
#include "sim/sdk/play.h"

namespace sim::sdk {
namespace {

using conclave::Code;

// On three members. The seed decides how many endpoints the client gets.
void play_with_one_and_all_endpoints(const Script& script) {
  std::set<std::size_t> counts;
  for (std::uint64_t seed = 1; counts.size() < 2; ++seed) {
    play_on({.seed = seed, .size = 3}, [&](Simulation& sim, const conclave::Client& client) {
      if (counts.insert(conclave::internal::Access::core(client).endpoints().size()).second) script(sim, client);
    });
  }
}

TEST(Scenario, AHoldWhoseFirstAttemptWasReleasedDoesNotClaimThatNothingHappened) {
  play(Protocol::kFallback, [](Simulation& sim, const conclave::Client& client) {
    sim.network.lose_next_response();
    sim.after(100ms, [&sim] { sim.members->write({{"barrier"}}); });
    sim.after(200ms, [&sim] { sim.members->write({{"barrier", "another holder"}}); });
    const conclave::Status held = conclave::Barrier(client, "barrier").hold();
    ASSERT_EQ(sim.history().changes("barrier").size(), 3U);
    ASSERT_FALSE(held);
    EXPECT_EQ(held.error().code, Code::kAlreadyExists);
    EXPECT_EQ(held.error().outcome, conclave::Outcome::kMayHaveHappened);
  });
}

TEST(Scenario, AnEnterThatCouldNotWithdrawDoesNotClaimThatNothingHappened) {
  play([](Simulation& sim, const conclave::Client& client) {
    const auto session = conclave::Session::open(client, {.ttl = 60s}).or_throw();
    const conclave::DoubleBarrier barrier(session, "rounds", 2);
    EXPECT_EQ(barrier.enter({.timeout = 1s}).error().outcome, conclave::Outcome::kNothingHappened);
    sim.after(100ms, [&sim] { sim.network.hold_requests(0, true); });
    EXPECT_EQ(barrier.enter({.timeout = 1s}).error().outcome, conclave::Outcome::kMayHaveHappened);
    EXPECT_EQ(sim.history().range("rounds/waiters/", sim.history().revision()).size(), 1U);
    sim.network.hold_requests(0, false);
  });
}

// The periodic check of the session's keys runs while the response of the withdrawal is missing.
TEST(Scenario, AnEnterDoesNotTakeItsWithdrawalForARemovalByOthers) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    const auto session = conclave::Session::open(client, {.ttl = 2s}).or_throw();
    sim.after(100ms, [&sim] { sim.network.lose_next_response(1); });
    const auto entered = conclave::DoubleBarrier(session, "rounds", 2).enter({.timeout = 200ms});
    ASSERT_FALSE(entered);
    EXPECT_EQ(entered.error().code, Code::kDeadlineExceeded);
    EXPECT_EQ(entered.error().outcome, conclave::Outcome::kNothingHappened);
  });
}

TEST(Scenario, AnEnterThatLosesItsSessionDoesNotClaimThatNothingHappened) {
  play([](Simulation& sim, const conclave::Client& client) {
    const auto session = conclave::Session::open(client).or_throw();
    sim.after(100ms, [&] { sim.members->revoke(number(session.lease())); });
    const auto entered = conclave::DoubleBarrier(session, "rounds", 2).enter();
    ASSERT_FALSE(entered);
    EXPECT_EQ(entered.error().code, Code::kAborted);
    EXPECT_EQ(entered.error().outcome, conclave::Outcome::kMayHaveHappened);
  });
}

TEST(Scenario, ABlockedLostCallbackDoesNotDelayTheOtherLockOfItsSession) {
  play([](Simulation& sim, const conclave::Client& client) {
    const auto session = conclave::Session::open(client).or_throw();
    const auto first = conclave::Mutex(session, "first").lock().or_throw();
    const auto second = conclave::Mutex(session, "second").lock().or_throw();
    std::vector<Time> fired;
    const auto block = [&] {
      fired.push_back(sim.scheduler.now());
      sim.scheduler.run_for(2s);
    };
    const std::stop_callback on_first(first.lost(), block);
    const std::stop_callback on_second(second.lost(), block);
    sim.network.hold_requests(0, true);  // the session expires, and no watch reports the keys' deletion
    ASSERT_TRUE(sim.scheduler.run_until([&] { return fired.size() == 2; }, 1min));
    sim.network.hold_requests(0, false);
    EXPECT_LT(fired[1] - fired[0], 100ms);
  });
}

TEST(Scenario, ACommitUnderALostLockDoesNotTakeAnEarlierCommitForItsOwn) {
  play([](Simulation& sim, const conclave::Client& client) {
    const auto session = conclave::Session::open(client).or_throw();
    const auto lock = conclave::Mutex(session, "lock").lock().or_throw();
    sim.network.lose_next_response();
    sim.after(100ms, [&] { sim.members->write({{lock.key()}}); });
    ASSERT_TRUE(lock.commit(put("first")));

    sim.network.lose_next_request();
    const auto second = lock.commit(put("second"));
    EXPECT_TRUE(sim.history().puts("data", "second").empty());
    ASSERT_FALSE(second);
    EXPECT_EQ(second.error().code, Code::kAborted);
  });
}

TEST(Scenario, AReadOnASilentConnectionIsRepeatedOnceTheRetryBudgetAllows) {
  play([](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.get("key"));
    auto& budget = conclave::internal::Access::core(client).budget();
    while (budget.take(conclave::internal::BootClock::now())) {
    }
    sim.network.lose_next_read();
    EXPECT_TRUE(client.get("key", {.call = {.timeout = 15s}}));
    sim.network.lose_next_read();
    sim.network.lose_next_read();  // its first copy; the second needs the budget
    EXPECT_TRUE(client.get("key", {.call = {.timeout = 10min}}));
  });
}

// The copies follow after 1, 3, 7, 15, 23 and 31 s.
TEST(Scenario, ALongCallOutlastsSilentConnectionsToItsOnlyEndpoint) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    const auto seconds_since = [&sim](Time began) { return (sim.scheduler.now() - began) / 1s; };
    for (int i = 0; i < 6; ++i) sim.network.lose_next_read();
    const Time read_at = sim.scheduler.now();
    EXPECT_TRUE(client.get("key", {.call = {.timeout = 2min}}));
    EXPECT_EQ(seconds_since(read_at), 31);

    for (int i = 0; i < 4; ++i) sim.network.lose_next_response();
    const Time written_at = sim.scheduler.now();
    EXPECT_TRUE(client.commit(put("value"), {.timeout = 2min}));
    EXPECT_EQ(seconds_since(written_at), 15);
    EXPECT_EQ(sim.history().changes("data").size(), 1U);
  });
}

TEST(Scenario, AReadWhoseResponseStopsAfterItsHeadersIsRepeated) {
  play([](Simulation& sim, const conclave::Client& client) {
    sim.network.lose_next_read_after_headers();
    const Time began = sim.scheduler.now();
    EXPECT_TRUE(client.get("key", {.call = {.timeout = 2min}}));
    EXPECT_EQ((sim.scheduler.now() - began) / 1s, 1);
  });
}

TEST(Scenario, ALateCopyOfAWriteWaitsForTheRetryBudget) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.put("data", "first"));
    for (int i = 0; i < 4; ++i) sim.network.lose_next_request();
    auto& budget = conclave::internal::Access::core(client).budget();
    sim.after(5s, [&] {
      while (budget.take(conclave::internal::TimePoint(sim.scheduler.now()))) {
      }
    });
    EXPECT_TRUE(client.commit(put("second"), {.timeout = 10min}));
    EXPECT_EQ(sim.history().changes("data").size(), 2U);
  });
}

TEST(Scenario, AWriteOutlastsTwoStalledHandshakes) {
  play([](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.put("data", "first"));
    conclave::internal::Access::core(client).endpoints().member(0)->forget_idle();
    sim.network.handshake = 1h;
    sim.after(5s, [&sim] { sim.network.handshake = {}; });
    const Time began = sim.scheduler.now();
    EXPECT_TRUE(client.commit(put("second"), {.timeout = 2min}));
    EXPECT_EQ((sim.scheduler.now() - began) / 1s, 7);
    EXPECT_EQ(sim.history().changes("data").size(), 2U);
  });
}

// The value's upload time puts the repeat between two of the probes, which are 500 ms apart.
TEST(Scenario, AWriteOnASilentConnectionToAHealthyMemberIsRepeatedOnTime) {
  play_with_one_and_all_endpoints([](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.put("key", "first"));
    sim.network.lose_next_response();
    const Time began = sim.members->now();
    EXPECT_TRUE(client.commit(conclave::Txn().then(conclave::op::put("key", std::string(8000, '.')))));
    EXPECT_LT(sim.members->now() - began, 1300ms);
  });
}

TEST(Scenario, AWriteOnASilentConnectionLearnsItsOutcomeWithoutTheRetryBudget) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.put("key", "first"));
    auto& budget = conclave::internal::Access::core(client).budget();
    while (budget.take(conclave::internal::BootClock::now())) {
    }
    sim.network.lose_next_response();
    EXPECT_TRUE(client.commit(conclave::Txn().then(conclave::op::put("key", "second")), {.timeout = 1500ms}));
    sim.network.lose_next_response();
    sim.network.lose_next_response();  // of its one copy
    EXPECT_TRUE(client.commit(conclave::Txn().then(conclave::op::put("key", "third"))));
    EXPECT_EQ(client.get("key").or_throw().value_or(conclave::KeyValue()).version, 3);
  });
}

TEST(Scenario, AWriteThatIsSentOnceEndsOnASilentConnection) {
  play(Protocol::kFallback, [](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.commit(put("first")));
    sim.network.lose_next_request();
    const Time began = sim.scheduler.now();
    const auto lost = client.commit(put("second"), {.timeout = 10min});
    ASSERT_FALSE(lost);
    EXPECT_EQ(lost.error().outcome, conclave::Outcome::kMayHaveHappened);
    EXPECT_LT(sim.scheduler.now() - began, 33s);
  });
}

TEST(Scenario, AWriteThatIsSentOnceEndsSoonOnAFrozenMember) {
  const Plan plan{.cluster = {.size = 3, .etcd_features = true}, .endpoints = 3};
  play_plan(plan, [](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.commit(put("first")));
    for (std::size_t member = 0; member < 3; ++member) sim.network.hold_requests(member, true);
    const Time began = sim.scheduler.now();
    EXPECT_FALSE(client.commit(put("second"), {.timeout = 20s}));
    EXPECT_LT(sim.scheduler.now() - began, 3s);
  });
}

TEST(Scenario, ASessionThatEndsInAnOutageIsRevokedSoonAfterIt) {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    play_on({.seed = seed}, [](Simulation& sim, const conclave::Client& client) {
      {
        const auto session = conclave::Session::open(client).or_throw();
        ASSERT_TRUE(client.put("data", "", {.lease = session.lease()}));
        sim.members->kill(0);
      }
      sim.scheduler.run_for(6s);
      sim.members->recover(0);
      ASSERT_TRUE(client.get("data"));
      sim.scheduler.run_for(550ms);  // a twentieth of the TTL, and a round trip
      EXPECT_EQ(sim.history().changes("data").size(), 2U);
    });
  }
}

TEST(Scenario, AHoldWhoseResponseWasLostIsNotAppliedAgain) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    sim.network.lose_next_response();
    sim.after(100ms, [&sim] { sim.members->write({{"barrier"}}); });
    EXPECT_TRUE(conclave::Barrier(client, "barrier").hold());
    EXPECT_EQ(sim.history().changes("barrier").size(), 2U);
  });
}

TEST(Scenario, ALateHoldIsNotAppliedAfterTheRelease) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    const conclave::Barrier barrier(client, "barrier");
    sim.network.deliver_next_request_late(140ms);  // before the abandonment is repeated
    sim.network.lose_next_abandonment();
    EXPECT_EQ(barrier.hold({.call = {.timeout = 100ms}}).error().outcome, conclave::Outcome::kMayHaveHappened);
    ASSERT_TRUE(barrier.release());
    sim.scheduler.run_for(3s);
    EXPECT_TRUE(sim.history().changes("barrier").empty());
  });
}

TEST(Scenario, ALateRegistrationDoesNotReviveADeregisteredInstance) {
  play([](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.commit(put("first")));
    conclave::Registry registry(client);
    sim.network.deliver_next_request_late(10s);
    auto self = registry.add({.service = "pay", .id = "a", .address = "10.0.0.7", .port = 80}).or_throw();
    ASSERT_TRUE(self.wait_ready());
    ASSERT_TRUE(self.close());
    sim.scheduler.run_for(15s);
    // Only the fallback cannot prevent the late request from creating the record again.
    EXPECT_EQ(std::ranges::count_if(sim.history().changes("/services/pay/a"), &Change::creates),
              sim.plan.cluster.etcd_features ? 2 : 1);
    EXPECT_FALSE(client.get("/services/pay/a").or_throw());
  });
}

TEST(Scenario, AnAbandonedWriteIsBarredInTheBackground) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    sim.network.deliver_next_request_late(500ms);
    ASSERT_FALSE(client.commit(put("late"), {.timeout = 100ms}));
    sim.scheduler.run_for(3s);
    EXPECT_TRUE(sim.history().changes("data").empty());
  });
}

TEST(Scenario, ClosingBarsAnAbandonedWriteAlthoughTheFirstAttemptStalls) {
  play_with_one_and_all_endpoints([](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.commit(put("first")));
    sim.network.deliver_next_request_late(900ms);
    sim.network.lose_next_abandonment();
    ASSERT_FALSE(client.commit(put("late"), {.timeout = 100ms}));
    ASSERT_TRUE(conclave::Client(client).close());
    sim.scheduler.run_for(3s);
    EXPECT_TRUE(sim.history().puts("data", "late").empty());
  });
}

TEST(Scenario, AnAbandonedWriteIsBarredWithinTheWaitOfADestructor) {
  play_with_one_and_all_endpoints([](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.commit(put("first")));
    sim.network.lose_next_request();
    sim.network.lose_next_abandonment();
    ASSERT_FALSE(client.commit(put("late"), {.timeout = 100ms}));
    sim.scheduler.run_for(149ms);
    EXPECT_FALSE(conclave::internal::Access::core(client).identity().unsettled());
  });
}

TEST(Scenario, AnAbandonedWriteIsBarredWithinThatWaitDespiteSlowHandshakes) {
  play_with_one_and_all_endpoints([](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.commit(put("first")));
    auto& core = conclave::internal::Access::core(client);
    for (std::size_t member = 0; member < core.endpoints().size(); ++member)
      core.endpoints().member(member)->forget_idle();
    sim.network.handshake = 80ms;
    sim.network.lose_next_request();
    ASSERT_FALSE(client.commit(put("late"), {.timeout = 100ms}));
    ASSERT_TRUE(core.identity().unsettled());
    sim.scheduler.run_for(149ms);
    EXPECT_FALSE(core.identity().unsettled());
  });
}

TEST(Scenario, ARecipeThatOnlyReadsSettlesAbandonedWritesFirst) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    const auto session = conclave::Session::open(client).or_throw();
    const std::vector<std::function<bool()>> reads{
        [&] { return conclave::Counter(client, "counter").value().has_value(); },
        [&] { return conclave::ConfigPublisher(client, {.prefix = "config/"}).read().has_value(); },
        [&] { return conclave::Mutex(session, "lock").contenders().has_value(); }};
    for (const auto& read : reads) {
      sim.network.lose_next_request();
      sim.network.lose_next_abandonment();
      ASSERT_FALSE(client.commit(put("late"), {.timeout = 100ms}));
      ASSERT_TRUE(read());
      EXPECT_FALSE(conclave::internal::Access::core(client).identity().unsettled());
      sim.scheduler.run_for(1s);
    }
  });
}

TEST(Scenario, AFirstAddCountsOnceAfterAClientWithoutReceiptsHasResetTheCounter) {
  play(Protocol::kFallback, [](Simulation& sim, const conclave::Client& client) {
    sim.network.deliver_next_request_late(400ms);
    sim.after(100ms, [&sim] { sim.members->write({{"counter", "5"}}); });
    sim.after(200ms, [&sim] { sim.members->write({{"counter"}}); });
    sim.after(700ms, [&sim] { sim.members->write({{"counter", "101"}, {"__counter", "another receipt"}}); });
    const conclave::Counter counter(client, "counter");
    EXPECT_EQ(counter.add(100).or_throw(), 100);
    EXPECT_EQ(counter.value().or_throw(), 101);
  });
}

// The open write keeps the floor below the abandoned one. The padding keeps the writes out of batches.
TEST(Scenario, ALaterWriteBarsAnAbandonedOneAndSparesAnOpenOne) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    const auto padded = [](const char* value) {
      return put(value).then(conclave::op::put("padding", std::string(5000, '.')));
    };
    const auto open_succeeded = std::make_shared<bool>(false);
    sim.network.lose_next_request();
    conclave::nonblocking::commit(client, padded("open"), {},
                                  [open_succeeded](const auto& done) { *open_succeeded = done.has_value(); });
    sim.scheduler.run_for(100ms);
    sim.network.deliver_next_request_late(140ms);  // before the abandonment is repeated
    sim.network.lose_next_abandonment();
    ASSERT_FALSE(client.commit(padded("late"), {.timeout = 100ms}));
    ASSERT_TRUE(client.commit(padded("later")));
    sim.scheduler.run_for(3s);
    EXPECT_TRUE(sim.history().puts("data", "late").empty());
    EXPECT_TRUE(*open_succeeded);
  });
}

TEST(Scenario, AnEvictedClientSendsOnlyThoseWritesAgainThatWereNotApplied) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    sim.network.lose_next_response();
    sim.after(100ms, [&sim] { sim.members->evict_clients(); });
    const auto unanswered = client.commit(put("unanswered"));
    ASSERT_FALSE(unanswered);
    EXPECT_EQ(unanswered.error().outcome, conclave::Outcome::kMayHaveHappened);
    EXPECT_EQ(unanswered.error().detail.cause, conclave::ErrorCause::kUnknownClient);
    ASSERT_TRUE(client.commit(put("registered")));
    sim.members->evict_clients();
    sim.scheduler.run_for(100ms);
    EXPECT_TRUE(client.commit(put("refused")));
    EXPECT_EQ(sim.history().changes("data").size(), 3U);
  });
}

TEST(Scenario, AnIncompleteResponseIsRebuiltUnlessItsHistoryIsCompacted) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    const std::string large(3000, '.');
    const auto replace = [&](const char* value) {
      EXPECT_TRUE(client.put("data", large));
      sim.network.lose_next_response();
      return client.commit(
          conclave::Txn().then(conclave::op::put("data", value, {.prev_kv = true}), conclave::op::get("data")));
    };
    const auto rebuilt = replace("first").or_throw();
    EXPECT_EQ(rebuilt.results.at(0).put()->previous.value_or(conclave::KeyValue()).value, large);
    EXPECT_EQ(rebuilt.results.at(1).range()->kvs.at(0).value, "first");

    sim.after(100ms, [&sim] { sim.members->compact(sim.history().revision()); });
    EXPECT_EQ(replace("second").error().outcome, conclave::Outcome::kMayHaveHappened);
    EXPECT_EQ(sim.history().puts("data", "second").size(), 1U);
  });
}

// The contenders make the response too large to be stored with the client's ID.
TEST(Scenario, ARefusedResendStillSaysWhyTheOutcomeIsUnknown) {
  play_on({.authentication = true}, [](Simulation& sim, const conclave::Client& client) {
    const auto session = conclave::Session::open(client, {.ttl = 60s}).or_throw();
    const conclave::Semaphore semaphore(session, std::string(1000, 's'), 10);
    const auto first = semaphore.acquire().or_throw(), second = semaphore.acquire().or_throw();
    sim.network.lose_next_response();
    sim.after(100ms, [&sim] { sim.members->write({{.key = "later", .value = ""}}); });
    sim.after(200ms, [&sim] {
      sim.members->compact(sim.history().revision());
      sim.members->permit(Members::Permission::kRead);
    });
    const auto third = semaphore.acquire();
    ASSERT_FALSE(third);
    EXPECT_EQ(third.error().code, conclave::Code::kPermissionDenied);
    EXPECT_EQ(third.error().outcome, conclave::Outcome::kMayHaveHappened);
    EXPECT_TRUE(third.error().message.starts_with("the write was applied at revision")) << third.error().message;
  });
}

TEST(Scenario, ATransactionThatChangedNothingIsRebuiltAtItsOwnRevision) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    ASSERT_TRUE(client.put("data/large", std::string(3000, '.')));
    const conclave::Op all = conclave::op::range({.key = "data/", .prefix = true});
    sim.network.lose_next_response();
    const auto done = client.commit(conclave::Txn().then(conclave::op::del("data/missing"), all));
    ASSERT_TRUE(done);
    EXPECT_EQ(done->results.at(1).range()->kvs.size(), 1U);
  });
}

// With a sort target and no order, the limit applies before the sorting.
TEST(Scenario, ARebuiltRangeEqualsTheOneThatTheMemberReturned) {
  play([](Simulation& sim, const conclave::Client& client) {
    const auto session = conclave::Session::open(client).or_throw();
    const auto lock = conclave::Mutex(session, "lock").lock().or_throw();
    for (const char* key : {"data/c", "data/b"}) ASSERT_TRUE(client.put(key, std::string(3000, '.')));
    const conclave::RangeOptions first{
        .key = "data/", .prefix = true, .limit = 1, .sort_by = conclave::SortTarget::kMod};
    sim.network.lose_next_response();
    const auto done = lock.commit(conclave::Txn().then(conclave::op::put("data/a", ""), conclave::op::range(first)));
    ASSERT_TRUE(done);
    EXPECT_EQ(done->results.at(1).range()->kvs.at(0).key, client.range(first).or_throw().kvs.at(0).key);
  });
}

TEST(Scenario, AWriteWhoseRepeatIsDeniedHasAKnownOutcomeUnlessItsClientWasEvicted) {
  for (const bool evicted : {false, true}) {
    play_on({.authentication = true}, [evicted](Simulation& sim, const conclave::Client& client) {
      ASSERT_TRUE(client.commit(put("first")));
      sim.network.lose_next_response();
      sim.after(100ms, [&sim, evicted] {
        sim.members->permit(Members::Permission::kRead);
        if (evicted) sim.members->evict_clients();
      });
      const auto done = client.commit(put("second"));
      ASSERT_EQ(done.has_value(), !evicted);
      if (done) return;
      EXPECT_EQ(done.error().outcome, conclave::Outcome::kMayHaveHappened);
      EXPECT_EQ(done.error().detail.cause, conclave::ErrorCause::kUnknownClient);
    });
  }
}

}  // namespace
}  // namespace sim::sdk
