// A client with one endpoint. Connections that go silent while new ones work model a load balancer that has lost a
// member.
#include <gtest/gtest.h>

#include <future>

#include "client/login.h"
#include "conclave/cluster_admin.h"
#include "conclave/maintenance.h"
#include "conclave/text.h"
#include "conclave/watch.h"
#include "support/test_log.h"
#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::single_endpoint_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;

class SingleEndpoint : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(client_.put("k", "v")); }

  testing::TestServer server_;
  testing::TestProxy proxy_{server_.port()};
  const testing::LogCounter failures_{" failed: "};
  const Client client_ =
      Client::open({.endpoints = {proxy_.endpoint()}, .call_timeout = 20s, .log = failures_.sink()}).or_throw();
};

TEST_F(SingleEndpoint, AnIdleClientNoticesAnOutageAndItsEnd) {
  proxy_.black_hole(true);
  proxy_.kill_connections_silently();
  EXPECT_TRUE(
      eventually([&] { return client_.state() == ConnectionState::kConnecting && failures_.count() == 1; }, 7s));
  proxy_.black_hole(false);
  EXPECT_TRUE(eventually([&] { return client_.state() == ConnectionState::kConnected; }));
}

TEST_F(SingleEndpoint, AReadMovesToANewConnection) {
  proxy_.kill_connections_silently();
  EXPECT_TRUE(client_.get("k", {.call = {.timeout = 5s}}));
}

TEST_F(SingleEndpoint, AWriteMovesToANewConnection) {
  proxy_.kill_connections_silently();
  EXPECT_TRUE(client_.put("k", "again"));
  EXPECT_EQ(client_.get("k").or_throw().value_or(KeyValue()).version, 2);
}

TEST_F(SingleEndpoint, OneDeadConnectionIsNoOutage) {
  proxy_.swallow(base64_encode("lost"));
  auto put = std::async(std::launch::async, [&] { return client_.put("k", "lost", {.call = {.timeout = 3s}}); });
  ASSERT_TRUE(eventually([&] { return proxy_.swallowed() == 1; }));
  ASSERT_TRUE(client_.get("k"));
  EXPECT_FALSE(put.get());
  EXPECT_EQ(client_.state(), ConnectionState::kConnected);
}

TEST_F(SingleEndpoint, ALoginMovesToANewConnection) {
  const Client client = Client::open({.endpoints = {proxy_.endpoint()}, .user = "app", .password = "x"}).or_throw();
  ASSERT_TRUE(client.get("k"));
  ASSERT_TRUE(internal::Access::core(client).login()->renew(internal::BootClock::now()));
  proxy_.kill_connections_silently();
  EXPECT_TRUE(client.get("k"));
}

TEST_F(SingleEndpoint, ASlowReadKeepsItsFirstAttempt) {
  server_.pause();
  proxy_.rewrite("/kv/range", "/kv/range");  // only to count it
  auto get = std::async(std::launch::async, [&] { return client_.get("k"); });
  EXPECT_TRUE(eventually([&] { return proxy_.rewritten() > 0; }));  // the first attempt may need a new connection too
  proxy_.black_hole(true);
  const int before = proxy_.connections();
  EXPECT_TRUE(eventually([&] { return proxy_.connections() > before; }));
  server_.resume();
  EXPECT_TRUE(get.get());
}

using SingleEndpointInFallback = testing::InFallback<SingleEndpoint>;

TEST_F(SingleEndpointInFallback, AWriteThatWasSentIsNotRepeated) {
  server_.pause();
  const auto put = client_.put("k", "again", {.call = {.timeout = 1500ms}});
  ASSERT_FALSE(put);
  EXPECT_EQ(put.error().outcome, Outcome::kMayHaveHappened);
  const std::string metrics = client_.metrics();  // SetUp made the other attempt
  EXPECT_NE(metrics.find("attempts_total{method=\"kv/put\"} 2\n"), std::string::npos) << metrics;
}

TEST_F(SingleEndpoint, ASlowHashIsNotRepeated) {
  const Maintenance member = Maintenance::open({.quiet = true}, proxy_.endpoint()).or_throw();
  proxy_.swallow("revision");  // in the body, which cpprestsdk sends separately
  EXPECT_FALSE(member.hash_kv({}, {.timeout = 2500ms}));
  EXPECT_EQ(proxy_.swallowed(), 1);
}

TEST_F(SingleEndpoint, TheAlarmListMovesToANewConnection) {
  proxy_.kill_connections_silently();
  EXPECT_TRUE(ClusterAdmin(client_).alarms({.timeout = 5s}));
}

TEST_F(SingleEndpoint, AWatchMovesOnlyWhenItsHeartbeatsStop) {
  Watch watch = Watch::open(client_, {.key = "k"}).or_throw();
  ASSERT_TRUE(watch.wait_ready());
  const int streams = proxy_.watch_requests();
  EXPECT_FALSE(eventually([&] { return proxy_.watch_requests() > streams; }, 3500ms));
  proxy_.kill_connections_silently();
  ASSERT_TRUE(server_.client().put("k", "new"));
  EXPECT_EQ(watch.next({.timeout = 8s}).or_throw().events.size(), 1u);
}

TEST_F(SingleEndpoint, ACallOrWatchThatWaitsForALoginReportsTheCause) {
  server_.kill();
  const Client client =
      Client::open({.endpoints = {server_.endpoint()}, .user = "app", .password = "secret"}).or_throw();
  const auto get = client.get("k", {.call = {.timeout = 1500ms}});
  ASSERT_FALSE(get);
  EXPECT_EQ(get.error().message.find("timed out"), std::string::npos) << get.error().message;
  const Status ready = Watch::open(client, {.key = "k"}).or_throw().wait_ready({.timeout = 3s});
  ASSERT_FALSE(ready);
  EXPECT_NE(ready.error().message.find("could not be opened: " + get.error().message), std::string::npos)
      << ready.error().message;
}

}  // namespace
}  // namespace conclave::single_endpoint_test
