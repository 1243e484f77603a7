#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>

#include "conclave/conclave.h"
#include "support/test_log.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::reopen_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;
using testing::keys_become;

class ReopeningSession : public ::testing::Test {
 protected:
  // Revokes the lease and waits for the next one.
  void lose_lease(const Session& session) const {
    const LeaseId lost = session.lease();
    revoke_lease(client, lost).or_throw();
    ASSERT_TRUE(eventually([&] { return session.lease() != lost; }, 30s));
  }

  testing::TestServer server;
  const Client client = server.client();
};

TEST_F(ReopeningSession, KeepsItsRecipesWorkingButNotItsLocks) {
  const testing::LogCounter ended(" ended: ");
  const testing::LogCounter reopened(" reopened with lease ");
  const Client logged = Client::open({.endpoints = {server.endpoint()},
                                      .log =
                                          [a = ended.sink(), b = reopened.sink()](const LogLine& line) {
                                            a(line);
                                            b(line);
                                          }})
                            .or_throw();
  const auto changes = std::make_shared<std::atomic<int>>(0);
  const auto on_state = [changes](SessionState state, const std::string&) {
    if (state == SessionState::kSuspect) return;
    if (state == (*changes % 2 == 0 ? SessionState::kLost : SessionState::kLive)) ++*changes;
  };
  const auto session = Session::open(logged, {.ttl = 4s, .on_state = on_state, .reopen = true}).or_throw();
  const Mutex mutex(session, "m");
  const SharedMutex shared(session, "r");
  const Semaphore semaphore(session, "s", 1);
  const Election election(session, "e");
  const DoubleBarrier barrier(session, "b", 1);
  for (int round = 1; round <= 2; ++round) {
    auto old = mutex.lock().or_throw();
    const std::stop_token lost = session.lost();
    lose_lease(session);
    EXPECT_TRUE(eventually([&] { return lost.stop_requested() && old.lost().stop_requested(); }));
    EXPECT_TRUE(session.held());
    EXPECT_FALSE(session.lost().stop_requested());

    auto fresh = mutex.lock({.timeout = 30s}).or_throw();
    EXPECT_GT(fresh.token(), old.token());
    EXPECT_FALSE(old.held());
    EXPECT_EQ(old.commit(Txn().then(op::put("k", "stale"))).error().code, Code::kAborted);
    EXPECT_EQ(old.unlock().error().code, Code::kAborted);
    EXPECT_TRUE(fresh.commit(Txn().then(op::put("k", "fresh"))));
    EXPECT_TRUE(shared.try_lock_shared().or_throw());
    EXPECT_TRUE(semaphore.acquire());
    EXPECT_TRUE(election.campaign("me"));
    EXPECT_TRUE(barrier.enter());
    EXPECT_TRUE(
        eventually([&] { return *changes == 2 * round && ended.count() == round && reopened.count() == round; }));
  }
}

TEST_F(ReopeningSession, QueuesItsWaitersAgain) {
  const auto other = Session::open(client, {.ttl = 60s}).or_throw();
  auto a = Mutex(other, "l/a").lock().or_throw();
  auto b = Mutex(other, "l/b").lock().or_throw();
  const auto session = Session::open(client, {.ttl = 4s, .reopen = true}).or_throw();
  auto blocking = std::async(std::launch::async, [&] { return Mutex(session, "l/a").lock({.timeout = 60s}); });
  auto async = lock_async(Mutex(session, "l/b"));
  ASSERT_TRUE(keys_become(client, "l/", 4));
  lose_lease(session);
  ASSERT_TRUE(keys_become(client, "l/", 4));
  a.unlock().or_throw();
  b.unlock().or_throw();
  EXPECT_TRUE(blocking.get().or_throw().held());
  EXPECT_TRUE(async.get().or_throw().held());
}

// With this TTL no keepalive is due, so the waiters see their deleted keys before the session notices the loss.
TEST_F(ReopeningSession, QueuesAgainWhenAWaiterIsFirstToNoticeTheLoss) {
  const auto other = Session::open(client, {.ttl = 600s}).or_throw();
  const auto session = Session::open(client, {.ttl = 600s, .reopen = true}).or_throw();
  for (const bool blocking : {true, false}) {
    auto held = Mutex(other, "l").lock().or_throw();
    const Mutex mutex(session, "l");
    auto waiting =
        blocking ? std::async(std::launch::async, [&] { return mutex.lock({.timeout = 60s}); }) : lock_async(mutex);
    ASSERT_TRUE(keys_become(client, "l/", 2));
    revoke_lease(client, session.lease()).or_throw();
    held.unlock().or_throw();
    EXPECT_TRUE(waiting.get().or_throw().held());
  }
}

TEST_F(ReopeningSession, WaitsOutAnOutageLongerThanItsTtl) {
  const auto session = Session::open(client, {.ttl = 3s, .reopen = true}).or_throw();
  const Mutex mutex(session, "m");
  const auto old = mutex.lock().or_throw();
  server.kill();
  ASSERT_TRUE(eventually([&] { return session.state() == SessionState::kLost; }));
  EXPECT_EQ(session.wait_ready({.timeout = 50ms}).error().code, Code::kDeadlineExceeded);
  const std::string expected = "timed out waiting for the lock \"m\": the session was lost and has not reopened yet";
  EXPECT_EQ(mutex.lock({.timeout = 50ms}).error().message, expected);
  EXPECT_EQ(mutex.try_lock({.timeout = 50ms}).error().message, expected);
  EXPECT_EQ(lock_async(mutex, {.timeout = 50ms}).get().error().message, expected);
  auto waiting = lock_async(mutex);
  server.start();
  session.wait_ready({.timeout = 60s}).or_throw();
  EXPECT_GT(waiting.get().or_throw().token(), old.token());
}

TEST_F(ReopeningSession, StaysLostOnceClosed) {
  Client own = server.client();
  auto closed = Session::open(client, {.reopen = true}).or_throw();
  const auto of_closed_client = Session::open(own, {.reopen = true}).or_throw();
  const auto plain = Session::open(client, {.ttl = 3s}).or_throw();
  const LeaseId lease = closed.lease();
  closed.close().or_throw();
  own.close().or_throw();
  revoke_lease(client, plain.lease()).or_throw();
  ASSERT_TRUE(eventually([&] { return !plain.held(); }));
  for (const Session* session : std::initializer_list<const Session*>{&closed, &of_closed_client, &plain}) {
    EXPECT_EQ(session->wait_ready().error().code, Code::kAborted);
    EXPECT_EQ(Mutex(*session, "m").lock().error().code, Code::kAborted);
  }
  EXPECT_EQ(closed.lease(), lease);
}

TEST_F(ReopeningSession, WakesItsWaitersWhenDestroyedDuringAnOutage) {
  auto session = std::make_unique<Session>(Session::open(client, {.ttl = 2s, .reopen = true}).or_throw());
  const Mutex mutex(*session, "m");
  server.kill();
  ASSERT_TRUE(eventually([&] { return !session->held(); }));
  auto blocking = std::async(std::launch::async, [&] { return mutex.lock(); });
  auto async = lock_async(mutex);
  EXPECT_EQ(blocking.wait_for(100ms), std::future_status::timeout);
  session.reset();
  EXPECT_EQ(blocking.get().error().code, Code::kAborted);
  EXPECT_EQ(async.get().error().code, Code::kAborted);
}

}  // namespace
}  // namespace conclave::reopen_test
