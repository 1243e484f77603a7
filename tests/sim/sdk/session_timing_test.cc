// The time limits of sessions and locks whose margins are too small for real time.
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "client/core.h"
#include "conclave/conclave.h"
#include "conclave/nonblocking.h"
#include "sim/sdk/play.h"

namespace sim::sdk::session_timing_test {
namespace {

using conclave::Client;
using conclave::DoubleBarrier;
using conclave::Election;
using conclave::Lock;
using conclave::Mutex;
using conclave::Result;
using conclave::Semaphore;
using conclave::Session;
using conclave::SharedMutex;

// Its periodic key check does not run within 5 s.
Session open_session(const Client& client) { return Session::open(client, {.ttl = 60s}).or_throw(); }

// Like play(), but the script holds the only copy of its client.
void play_as_owner(const std::function<void(Simulation&, std::optional<Client>&)>& script) {
  for (const bool etcd_features : {true, false}) {
    Simulation sim({.cluster = {.etcd_features = etcd_features}});
    App app(sim, 0);
    app.post({}, [&] {
      conclave::ClientOptions options{.endpoints = {ClientNetwork::url(0)}, .quiet = true};
      std::optional client =
          conclave::internal::Access::open(std::move(options), sim.network.transport(app.process)).or_throw();
      script(sim, client);
    });
    app.end();
    while (!app.ended()) sim.scheduler.step();
    sim.scheduler.stop_all();
  }
}

template <class T>
Time time_to_destroy(Simulation& sim, std::optional<T>& object) {
  const Time began = sim.scheduler.now();
  object.reset();
  return sim.scheduler.now() - began;
}

TEST(SessionTiming, LostFiresJustBeforeTheLeaseCanExpire) {
  for (const bool orphaned : {false, true}) {
    play([orphaned](Simulation& sim, const Client& client) {
      const Time renewed_at = sim.scheduler.now() + 1s;  // the first keepalive is not sent earlier
      Session session = Session::open(client, {.ttl = 3s}).or_throw();
      Time lost_at{};
      const std::stop_callback on_lost(session.lost(), [&] { lost_at = sim.scheduler.now(); });
      sim.scheduler.run_for(1500ms);
      orphaned ? session.orphan() : sim.network.hold_requests(0, true);
      sim.scheduler.run_for(5s);
      EXPECT_GE(lost_at, renewed_at + 3s - 20ms);
      EXPECT_LT(lost_at, renewed_at + 3s);
    });
  }
}

TEST(SessionTiming, OpenFailsWithinItsTimeoutWithoutAServer) {
  play([](Simulation& sim, const Client& client) {
    sim.members->kill(0);
    const Time began = sim.scheduler.now();
    EXPECT_EQ(Session::open(client, {.call = {.timeout = 200ms}}).error().code, conclave::Code::kUnavailable);
    EXPECT_LT(sim.scheduler.now() - began, 210ms);
  });
}

TEST(SessionTiming, TheLastObjectOfAClientRevokesItsLease) {
  play_as_owner([](Simulation& sim, std::optional<Client>& client) {
    std::optional session = open_session(client.value());
    ASSERT_TRUE(client.value().put("data", "", {.lease = session.value().lease()}));
    client.reset();
    sim.network.distance = 20ms;
    session.reset();
    EXPECT_EQ(sim.history().changes("data").size(), 2U);
  });
}

TEST(SessionTiming, OnlyTheLastDestructorWaitsForAFailedServerAndForLessThan200Ms) {
  for (const bool hangs : {true, false}) {
    play_as_owner([hangs](Simulation& sim, std::optional<Client>& client) {
      std::optional session = open_session(client.value());
      std::optional lock = Mutex(session.value(), "lock").lock().or_throw();
      std::optional watch = conclave::Watch::open(client.value(), {.key = "a"}).or_throw();
      std::optional subscription = conclave::subscribe(client.value(), {.key = "a"}, [](const auto&) {}).or_throw();
      hangs ? sim.network.hold_requests(0, true) : sim.members->kill(0);
      EXPECT_LT(time_to_destroy(sim, subscription), 10ms);
      EXPECT_LT(time_to_destroy(sim, watch), 10ms);
      EXPECT_LT(time_to_destroy(sim, lock), 10ms);
      EXPECT_LT(time_to_destroy(sim, session), 10ms);
      EXPECT_LT(time_to_destroy(sim, client), 200ms);
    });
  }
}

TEST(LockTiming, EveryKindOfHoldReportsItsDeletedKeyWithinASecond) {
  play([](Simulation& sim, const Client& client) {
    const auto expect_loss = [&](const char* kind, const auto& held) {
      EXPECT_TRUE(client.del("held/", {.prefix = true}));
      sim.scheduler.run_for(1s);
      EXPECT_TRUE(held.lost().stop_requested()) << kind;
    };
    const Session session = open_session(client);
    expect_loss("mutex", Mutex(session, "held/mutex").lock().or_throw());
    expect_loss("try", Mutex(session, "held/try").try_lock().or_throw().value());
    expect_loss("writer", SharedMutex(session, "held/writer").lock().or_throw());
    expect_loss("reader", SharedMutex(session, "held/reader").lock_shared().or_throw());
    expect_loss("permit", Semaphore(session, "held/permit", 2).acquire().or_throw());
    expect_loss("election", Election(session, "held/election").campaign("v").or_throw());
    expect_loss("barrier", DoubleBarrier(session, "held/barrier", 1).enter().or_throw());
    const Lock long_hold = Mutex(session, "held/long").lock().or_throw();
    sim.scheduler.run_for(600ms);
    expect_loss("long hold", long_hold);
  });
}

TEST(LockTiming, ShortHoldsOpenNoWatch) {
  play([](Simulation& sim, const Client& client) {
    const Session session = open_session(client);
    Lock lock = Mutex(session, "a").lock().or_throw();
    sim.scheduler.run_for(200ms);
    EXPECT_TRUE(lock.unlock());
    conclave::Leadership leadership = Election(session, "b").campaign("v").or_throw();
    sim.scheduler.run_for(200ms);
    EXPECT_TRUE(leadership.resign());
    sim.scheduler.run_for(1s);
    EXPECT_EQ(sim.network.streams_opened(), 0U);
    const Lock long_hold = Mutex(session, "c").lock().or_throw();
    sim.scheduler.run_for(1s);
    EXPECT_EQ(sim.network.streams_opened(), 1U);
  });
}

TEST(LockTiming, AReleaseInTheBackgroundDelaysATryNoLongerThanItsTimeout) {
  play([](Simulation& sim, const Client& client) {
    const Session session = open_session(client);
    const Mutex mutex(session, "m");
    {
      const Lock lock = mutex.lock().or_throw();
      sim.network.hold_requests(0, true);
    }
    const Time began = sim.scheduler.now();
    EXPECT_EQ(mutex.try_lock({.timeout = 100ms}).error().message,
              "timed out waiting for the lock \"m\": the cluster has not confirmed an earlier release");
    EXPECT_LT(sim.scheduler.now() - began, 110ms);
    sim.network.hold_requests(0, false);
    EXPECT_TRUE(mutex.try_lock().or_throw());
  });
}

// Starts a wait of 2 s. The result receives its error message.
template <class AnyMutex>
std::shared_ptr<std::string> start_failing_wait(const AnyMutex& mutex) {
  auto message = std::make_shared<std::string>();
  conclave::nonblocking::lock(mutex, {.timeout = 2s},
                              [message](const Result<Lock>& lock) { *message = lock ? "" : lock.error().message; });
  return message;
}

// A wait reads the holder at most 500 ms before its deadline.
TEST(LockTiming, EveryKindOfTimeoutNamesTheHolder) {
  play([](Simulation& /*sim*/, const Client& client) {
    const Session one = open_session(client);
    const Session two = open_session(client);
    const Lock mutex = Mutex(one, "m").lock().or_throw();
    const Lock reader = SharedMutex(one, "r").lock_shared().or_throw();
    const Lock writer = SharedMutex(one, "w").lock().or_throw();
    const Lock permit = Semaphore(one, "s", 1).acquire().or_throw();
    const conclave::Leadership leader = Election(one, "e").campaign("node-1").or_throw();
    const conclave::CallOptions call{.timeout = 2s};

    const std::string holder = to_string(Mutex(one, "m").contenders().or_throw().front());
    EXPECT_TRUE(holder.starts_with(R"(host "c0", pid 1, since 20)")) << holder;
    const std::string expected = "timed out waiting for the lock \"m\": held by " + holder;
    const std::string own = expected + "; that is this very session, and locks are not re-entrant";
    const auto async_local = start_failing_wait(Mutex(one, "m"));
    const auto writing = start_failing_wait(SharedMutex(two, "r"));
    EXPECT_EQ(Mutex(two, "m").lock(call).error().message, expected);
    EXPECT_EQ(Mutex(one, "m").lock(call).error().message, own);
    EXPECT_EQ(*async_local, own);
    EXPECT_NE(writing->find(reader.key()), std::string::npos) << *writing;
    EXPECT_NE(SharedMutex(two, "w").lock_shared(call).error().message.find(writer.key()), std::string::npos);
    EXPECT_NE(Semaphore(two, "s", 1).acquire(call).error().message.find(permit.key()), std::string::npos);
    EXPECT_EQ(Election(two, "e").campaign("node-2", call).error().message,
              "timed out waiting to be elected in \"e\": the leader is \"node-1\" (key \"" + leader.key() + "\")");
  });
}

TEST(LockTiming, ATimeoutNamesTheCurrentHolderNotTheFirst) {
  play([](Simulation& sim, const Client& client) {
    const Session one = open_session(client);
    const Session two = open_session(client);
    const Session three = open_session(client);
    Lock first = Mutex(one, "l").lock().or_throw();
    const auto second = std::make_shared<std::optional<Result<Lock>>>();
    conclave::nonblocking::lock(Mutex(two, "l"), {}, [second](Result<Lock> lock) { second->emplace(std::move(lock)); });
    sim.scheduler.run_for(100ms);
    const auto third = start_failing_wait(Mutex(three, "l"));
    sim.scheduler.run_for(100ms);
    first.unlock().or_throw();
    sim.scheduler.run_for(2s);
    EXPECT_NE(third->find(second->value().value().key()), std::string::npos) << *third;
  });
}

}  // namespace
}  // namespace sim::sdk::session_timing_test
