#include <gtest/gtest.h>

#include <chrono>
#include <thread>
#include <vector>

#include "client/core.h"
#include "codec/codec.h"
#include "conclave/mutex.h"
#include "conclave/session.h"
#include "conclave/watch.h"
#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::session_test {
namespace {

using namespace std::chrono_literals;
using internal::Access;
using internal::Json;
using internal::move_clock;
using testing::TestProxy;
using testing::TestServer;
using Clock = std::chrono::steady_clock;
using testing::eventually;

TEST(Session, OutlivesItsTtlAndTakesItsKeysAlongWhenDestroyed) {
  TestServer server;
  const Client client = server.client();
  {
    auto session = Session::open(client, {.ttl = 2s}).or_throw();
    (void)client.put("k", "v", {.lease = session.lease()}).or_throw();
    std::this_thread::sleep_for(session.ttl() + 1s);
    EXPECT_TRUE(session.held());
    EXPECT_TRUE(eventually([&] { return session.state() == SessionState::kLive; }));
    EXPECT_TRUE(client.get("k").or_throw().has_value());
  }
  EXPECT_TRUE(eventually([&] { return !client.get("k").or_throw().has_value(); }, 1s));
}

TEST(Session, RevokesAtTheEndOfTheLastHandle) {
  TestServer server;
  const Client other = server.client();
  LeaseId lease{};
  {
    auto session = Session::open(server.client(), {.ttl = 60s}).or_throw();  // its client is gone already
    Access::handle(session)->core()->tuning().farewell = 1h;
    lease = session.lease();
    (void)other.put("k", "v", {.lease = lease}).or_throw();
  }
  EXPECT_FALSE(other.get("k").or_throw().has_value());
}

TEST(Session, IsLostOnTimeWhenTheServerHangs) {
  TestServer server;
  const Client client = server.client();
  testing::StateLog<SessionState, 10> log;
  auto session = Session::open(client, {.ttl = 1h, .on_state = log.listener()}).or_throw();
  server.pause();
  move_clock(55min);
  ASSERT_TRUE(log.wait_for(SessionState::kSuspect));
  EXPECT_TRUE(session.held());
  EXPECT_FALSE(session.lost().stop_requested());
  move_clock(5min);
  EXPECT_FALSE(session.held());
  EXPECT_EQ(session.state(), SessionState::kLost);
  EXPECT_TRUE(eventually([&] { return session.lost().stop_requested(); }));
  server.resume();
  ASSERT_TRUE(log.wait_for(SessionState::kLost));
  EXPECT_EQ(log.states(), (std::vector{SessionState::kSuspect, SessionState::kLost}));
  EXPECT_FALSE(session.held());  // final, even if the lease still lives
}

TEST(Session, ReportsItsRemainingTimeAndRenewsAsOftenAsRequested) {
  TestServer server;
  const Client client = server.client();
  auto usual = Session::open(client, {.ttl = 1h}).or_throw();
  auto eager = Session::open(client, {.ttl = 1h, .keepalives_per_ttl = 10}).or_throw();
  move_clock(7min);
  EXPECT_TRUE(eventually([&] { return eager.remaining() > 55min; }));
  EXPECT_LT(eager.remaining(), 1h);
  EXPECT_LT(usual.remaining(), 53min);
  EXPECT_GT(usual.remaining(), 50min);
  ASSERT_TRUE(eager.close());
  EXPECT_EQ(eager.remaining(), 0ms);
  for (const int count : {2, 101})
    EXPECT_EQ(Session::open(client, {.keepalives_per_ttl = count}).error().code, Code::kInvalidArgument);
}

TEST(Session, SurvivesARestartOfTheServer) {
  TestServer server;
  const Client client = server.client();
  auto session = Session::open(client, {.ttl = 8s}).or_throw();
  (void)client.put("k", "v", {.lease = session.lease()}).or_throw();
  server.kill();
  server.start();
  std::this_thread::sleep_for(session.ttl() + 1s);
  EXPECT_TRUE(session.held());
  EXPECT_TRUE(client.get("k").or_throw().has_value());
}

TEST(Session, LeavesAConnectionThatDiedWithoutAWord) {
  TestServer server;
  TestProxy proxy(server.port());
  const Client client = Client::open({.endpoints = {proxy.endpoint()}}).or_throw();
  auto session = Session::open(client, {.ttl = 3s}).or_throw();
  for (int i = 0; i < 3; ++i) {
    proxy.kill_connections_silently();
    std::this_thread::sleep_for(1500ms);
    EXPECT_TRUE(session.held());
  }
}

TEST(Session, IsLostAtOnceWhenTheServerSaysSo) {
  TestServer server;
  const Client client = server.client();
  auto session = Session::open(client, {.ttl = 1h}).or_throw();
  const auto revoked = Access::core(client).call(
      json_request(internal::method::kLeaseRevoke, Json::object().set("ID", internal::int64(number(session.lease()))),
                   internal::Effect::kIdempotent),
      {});
  ASSERT_TRUE(revoked);
  move_clock(20min);  // to the next keepalive
  EXPECT_TRUE(eventually([&] { return session.lost().stop_requested(); }));
}

TEST(Session, ClosesAndTells) {
  TestServer server;
  const Client client = server.client();
  auto session = Session::open(client, {.ttl = 60s}).or_throw();
  (void)client.put("k", "v", {.lease = session.lease()}).or_throw();
  ASSERT_TRUE(session.close());
  EXPECT_FALSE(client.get("k").or_throw().has_value());
  EXPECT_FALSE(session.held());
  EXPECT_TRUE(eventually([&] { return session.lost().stop_requested(); }, 1s));
}

TEST(Session, LeavesItsKeysWhenOrphaned) {
  TestServer server;
  Client client = server.client();
  auto session = Session::open(client, {.ttl = 1h}).or_throw();
  (void)client.put("k", "v", {.lease = session.lease()}).or_throw();
  session.orphan();
  EXPECT_TRUE(session.held());
  move_clock(1h);
  EXPECT_TRUE(eventually([&] { return session.lost().stop_requested(); }));
  client.close().or_throw();  // would wait for a revocation
  EXPECT_TRUE(server.client().get("k").or_throw().has_value());
}

// The orphan's last grant or keepalive was sent between `before` and `after`. held() is true until 20 ms before the end
// of the TTL, counted from there.
TEST(Session, IsNotHeldOnceTheLeaseCanExpire) {
  TestServer server;
  const Client client = server.client();
  const auto before = Clock::now();
  auto session = Session::open(client, {.ttl = 2s}).or_throw();
  session.orphan();
  const auto after = Clock::now();
  while (true) {
    const auto earliest = Clock::now();
    if (!session.held()) break;
    ASSERT_LT(earliest, after + session.ttl() - 20ms);
    std::this_thread::sleep_for(1ms);
  }
  EXPECT_GE(Clock::now(), before + session.ttl() - 20ms);
  EXPECT_TRUE(eventually([&] { return session.lost().stop_requested(); }));
}

TEST(Session, OpensOnlyWithinItsDeadline) {
  const std::string endpoint = "http://127.0.0.1:" + std::to_string(testing::reserve_port());
  const Client client = Client::open({.endpoints = {endpoint}, .call_timeout = 1h}).or_throw();
  EXPECT_FALSE(Session::open(client, {.call = {.timeout = 200ms}}));
  EXPECT_EQ(Session::open(client, {.ttl = 0s}).error().code, Code::kInvalidArgument);
}

TEST(Session, EndsWithItsClient) {
  TestServer server;
  const Client other = server.client();
  Client client = server.client();
  auto session = Session::open(client, {.ttl = 60s}).or_throw();
  (void)client.put("k", "v", {.lease = session.lease()}).or_throw();
  ASSERT_TRUE(client.close({.timeout = 5s}));
  EXPECT_FALSE(other.get("k").or_throw().has_value());  // close waited for the revocation
  EXPECT_FALSE(session.held());
  EXPECT_EQ(Session::open(client).error().code, Code::kFailedPrecondition);
}

// A destructor that waited for the server would take an hour. tests/sim/sdk/session_timing_test.cc has the time limits.
TEST(Session, AndAllElseEndsWhileTheServerHangsOrIsDown) {
  for (const bool hangs : {true, false}) {
    TestServer server;
    Clock::time_point failed_at;
    {
      const Client client = Client::open({.endpoints = {server.endpoint()}, .call_timeout = 1h}).or_throw();
      const auto session = Session::open(client, {.ttl = 1h}).or_throw();
      const auto lock = Mutex(session, "l").lock().or_throw();
      const auto watch = Watch::open(client, {.key = "a"}).or_throw();
      const auto subscription = subscribe(client, {.key = "a"}, [](const WatchBatch&) {}).or_throw();
      hangs ? server.pause() : server.kill();
      failed_at = Clock::now();
    }
    EXPECT_LT(Clock::now() - failed_at, 3s);  // for the real transport, which may have timeouts of its own
  }
}

TEST(Session, AndAllElseEndsQuicklyWhileTheServerHangs) {
  TestServer server;
  auto client = std::make_unique<Client>(server.client());
  auto session = std::make_unique<Session>(Session::open(*client, {.ttl = 30s}).or_throw());
  auto lock = std::make_unique<Lock>(Mutex(*session, "l").lock().or_throw());
  auto watch = std::make_unique<Watch>(Watch::open(*client, {.key = "a"}).or_throw());
  auto subscription =
      std::make_unique<Subscription>(subscribe(*client, {.key = "a"}, [](const WatchBatch&) {}).or_throw());
  server.pause();
  const auto quick = [](auto& object) {
    const auto start = Clock::now();
    object.reset();
    return Clock::now() - start < 250ms;
  };
  EXPECT_TRUE(quick(subscription));
  EXPECT_TRUE(quick(watch));
  EXPECT_TRUE(quick(lock));
  EXPECT_TRUE(quick(session));
  EXPECT_TRUE(quick(client));
  server.resume();
}

TEST(Session, EndsQuicklyWithoutAServer) {
  auto server = std::make_unique<TestServer>();
  auto client = std::make_unique<Client>(server->client());
  auto session = std::make_unique<Session>(Session::open(*client, {.ttl = 30s}).or_throw());
  server.reset();
  const auto start = Clock::now();
  session.reset();
  client.reset();
  EXPECT_LT(Clock::now() - start, 300ms);
}

}  // namespace
}  // namespace conclave::session_test
