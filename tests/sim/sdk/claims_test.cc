// Scenarios for claims and max_hold.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/lease.h"
#include "conclave/nonblocking.h"
#include "sim/sdk/play.h"

namespace sim::sdk::claims_test {
namespace {

using conclave::Claim;
using conclave::Client;
using conclave::Code;
using conclave::Queue;
using conclave::Result;
using conclave::Session;
namespace nonblocking = conclave::nonblocking;

std::int64_t keys_below(const Client& client, const std::string& prefix) {
  return client.range({.key = prefix, .prefix = true, .count_only = true}).or_throw().count;
}

TEST(MaxHold, ReleasesTheLockOfAHungHolderForItsOwnSession) {
  play([](Simulation& sim, const Client& client) {
    const auto session = Session::open(client).or_throw();
    const conclave::Mutex mutex(session, "lock");
    EXPECT_EQ(mutex.lock({.max_hold = 0ms}).error().code, Code::kInvalidArgument);
    auto hung = mutex.lock({.max_hold = 3s}).or_throw();
    sim.scheduler.run_for(2900ms);
    EXPECT_TRUE(hung.held() && hung.commit(put("in time")));
    const auto next = mutex.lock({.timeout = 200ms}).or_throw();
    EXPECT_TRUE(hung.lost().stop_requested());
    for (const auto& error :
         {hung.commit(put("late")).error(), hung.commit_and_unlock(put("late")).error(), hung.unlock().error()}) {
      EXPECT_EQ(error.code, Code::kAborted);
      EXPECT_EQ(error.message, "the lock was lost: its max_hold of 3000 ms has ended");
    }
    EXPECT_TRUE(next.held() && session.held());
  });
}

TEST(MaxHold, DoesNotFireAfterAnUnlock) {
  play([](Simulation& sim, const Client& client) {
    const auto session = Session::open(client).or_throw();
    auto lock = conclave::Mutex(session, "lock").lock({.max_hold = 1s}).or_throw();
    ASSERT_TRUE(lock.unlock());
    sim.scheduler.run_for(2s);
    EXPECT_FALSE(lock.lost().stop_requested());
    EXPECT_EQ(lock.unlock().error().message, "the lock was released");
  });
}

TEST(MaxHold, ThatEndsDuringARefusedUnlockStillReleasesTheLock) {
  play([](Simulation& sim, const Client& client) {
    const auto session = Session::open(client).or_throw();
    auto lock = conclave::Mutex(session, "lock").lock({.max_hold = 50ms}).or_throw();
    sim.network.distance = 50ms;
    const auto needs_missing_key = conclave::Txn().then(conclave::op::put("missing", "", {.ignore_value = true}));
    EXPECT_FALSE(lock.commit_and_unlock(needs_missing_key));
    sim.scheduler.run_for(1s);
    EXPECT_TRUE(lock.lost().stop_requested());
    EXPECT_EQ(keys_below(client, "lock/"), 0);
  });
}

TEST(Claims, AWaiterGetsAnItemAsSoonAsItsClaimEnds) {
  play([](Simulation& /*sim*/, const Client& client) {
    const auto session = Session::open(client).or_throw();
    const Queue queue(client, "q");
    ASSERT_TRUE(queue.push("item"));
    const auto first = queue.claim(session, {.max_hold = 5s}).or_throw();
    const auto second = queue.claim(session, {.timeout = 5100ms, .max_hold = 5s}).or_throw();
    EXPECT_EQ(second.attempts(), 1);
    EXPECT_EQ(queue.pop({.timeout = 5100ms}).or_throw(), "item");
  });
}

TEST(Claims, AWaiterGetsAnItemWhoseClaimEndsTogetherWithALockOfTheSameName) {
  play([](Simulation& sim, const Client& client) {
    const auto session = Session::open(client).or_throw();
    const auto crashing = Session::open(client).or_throw();
    const Queue queue(client, "q");
    const auto lock = conclave::Mutex(crashing, "q").lock().or_throw();
    ASSERT_TRUE(queue.push("item"));
    const auto lost = queue.claim(crashing).or_throw();
    const auto got = std::make_shared<bool>();
    nonblocking::claim(queue, session, {}, [got](const Result<Claim>& claim) { *got = claim.has_value(); });
    sim.scheduler.run_for(1s);
    ASSERT_TRUE(conclave::revoke_lease(client, crashing.lease()));
    EXPECT_TRUE(sim.scheduler.run_until([&] { return *got; }, 1s));
  });
}

TEST(Claims, AWaiterGetsARewrittenItemAlthoughItsClaimRemains) {
  play([](Simulation& sim, const Client& client) {
    const auto session = Session::open(client).or_throw();
    const std::string item = "q/1772366400000000000";
    sim.members->write({{item, "item"}});
    sim.members->write({{item, "item"}, {"__q/claims/1-1", "a frozen holder"}});
    const auto got = std::make_shared<std::string>();
    nonblocking::claim(Queue(client, "q"), session, {}, [got](const Result<Claim>& claim) {
      if (claim) *got = claim->value();
    });
    sim.scheduler.run_for(1s);
    sim.members->write({{item, "edited"}});
    sim.scheduler.run_for(1s);
    EXPECT_EQ(*got, "edited");
  });
}

TEST(Claims, AWaiterDoesNotBlockThePriorityQueueOfTheSameName) {
  play([](Simulation& /*sim*/, const Client& client) {
    const auto session = Session::open(client).or_throw();
    nonblocking::claim(Queue(client, "q"), session, {}, [](const Result<Claim>& /*never*/) {});
    const conclave::PriorityQueue other(client, "q");
    ASSERT_TRUE(other.push("item", 1));
    EXPECT_TRUE(other.claim(session, {.timeout = 1s}));
  });
}

TEST(Claims, AReturnedItemKeepsItsPlaceBehindOtherKeys) {
  play([](Simulation& /*sim*/, const Client& client) {
    const auto session = Session::open(client).or_throw();
    const Queue queue(client, "q");
    ASSERT_TRUE(client.put("q/config", ""));
    std::vector<Claim> claims;
    for (int i = 0; i < 40; ++i) ASSERT_TRUE(queue.push(std::to_string(i)));
    for (int i = 0; i < 30; ++i) claims.push_back(queue.claim(session).or_throw());
    EXPECT_EQ(queue.pop().or_throw(), "30");
    ASSERT_TRUE(claims[7].release() && claims[0].release());
    EXPECT_EQ(queue.pop().or_throw(), "0");
    EXPECT_EQ(queue.claim(session).or_throw().value(), "7");
    EXPECT_EQ(queue.try_claim(session).or_throw().transform(&Claim::attempts), 2);
  });
}

TEST(Claims, EndWhenTheirItemIsDeletedOrRewritten) {
  for (const auto& value : {std::optional<std::string>(), std::optional<std::string>("edited")}) {
    play([&value](Simulation& sim, const Client& client) {
      const auto session = Session::open(client).or_throw();
      const Queue queue(client, "q");
      ASSERT_TRUE(queue.push("watched") && queue.push("completed"));
      const auto watched = queue.claim(session).or_throw();
      auto completed = queue.claim(session).or_throw();
      sim.members->write({{watched.key(), value}, {completed.key(), value}});
      sim.scheduler.run_for(50ms);
      EXPECT_EQ(completed.complete(put("done")).error().code, Code::kAborted);
      sim.scheduler.run_for(1s);
      EXPECT_TRUE(watched.lost().stop_requested() && completed.lost().stop_requested());
      EXPECT_EQ(keys_below(client, "__q/claims/") + keys_below(client, "data"), 0);
      EXPECT_EQ(keys_below(client, "q/"), value ? 2 : 0);
    });
  }
}

TEST(Claims, CallersThatWaitTogetherShareOneListing) {
  play([](Simulation& sim, const Client& client) {
    const auto session = Session::open(client).or_throw();
    const Queue queue(client, "q");
    constexpr std::size_t kCallers = 200;
    for (std::size_t i = 0; i < kCallers; ++i) ASSERT_TRUE(queue.push(std::to_string(i)));
    const auto claims = std::make_shared<std::vector<Result<Claim>>>();
    const std::size_t before = sim.network.received_bytes();
    for (std::size_t i = 0; i < kCallers; ++i)
      nonblocking::claim(queue, session, {}, [claims](Result<Claim> claim) { claims->push_back(std::move(claim)); });
    ASSERT_TRUE(sim.scheduler.run_until([&] { return claims->size() == kCallers; }, 1min));
    EXPECT_LT(sim.network.received_bytes() - before, kCallers * 3000);
    for (std::size_t i = 0; i < kCallers; ++i) EXPECT_EQ(std::move((*claims)[i]).or_throw().value(), std::to_string(i));
  });
}

// Claims and completes items until the client ends.
void work(App& app, const Session& session, const std::shared_ptr<int>& completed) {
  if (app.ending()) return;
  nonblocking::claim(Queue(app.client(), "q"), session, {}, [&app, &session, completed](Result<Claim> job) {
    if (!job) return;
    nonblocking::complete(*job, {}, {}, [&app, &session, completed](const Result<conclave::TxnResult>& done) {
      *completed += done ? 1 : 0;
      work(app, session, completed);
    });
  });
}

// One claim for each round trip would take 4 s.
TEST(Claims, ClientsThatReadTheSameItemsSucceedTogether) {
  play_clients(12, [](Simulation& sim, std::deque<App>& apps) {
    for (int i = 0; i < 200; ++i) sim.members->write({{"q/" + std::to_string(1'772'366'400'000'000'000 + i), "item"}});
    sim.scheduler.run_for(1s);
    sim.network.distance = 10ms;
    const auto completed = std::make_shared<int>();
    for (App& app : apps) {
      app.post({}, [&app, completed] {
        nonblocking::open_session(app.client(), {}, [&app, completed](Result<Session> session) {
          work(app, *app.keep<Session>(std::move(session).or_throw()), completed);
        });
      });
    }
    EXPECT_TRUE(sim.scheduler.run_until([&] { return *completed == 200; }, 3s)) << *completed;
  });
}

}  // namespace
}  // namespace sim::sdk::claims_test
