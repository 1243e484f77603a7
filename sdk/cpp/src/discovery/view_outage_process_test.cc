// Registries and views while the cluster is unreachable or refuses them. tests/network covers real networks.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "conclave/conclave.h"
#include "conclave/testing.h"
#include "support/test_auth.h"
#include "support/test_files.h"
#include "support/test_log.h"
#include "support/test_wait.h"

namespace conclave::view_outage_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;
using States = testing::StateLog<RegistrationState, 5>;

constexpr auto kUnknown = std::chrono::milliseconds::max();
constexpr const char* kKey = "/services/pay/a";

ServiceOptions pay(States& states) {
  return {.service = "pay", .id = "a", .address = "127.0.0.1", .port = 80, .on_state = states.listener()};
}

ConfigReloader<int> reloader(const Client& client, ConfigOptions<int> options = {}) {
  options.prefix = "config/";
  options.bind = [](const ConfigSet& set) -> Result<int> { return set.find("n") != nullptr ? 1 : 0; };
  return ConfigReloader<int>::open(client, std::move(options)).or_throw();
}

TEST(ViewOutage, ViewsReportStalenessAndKeepAnInstanceThatExpiredMeanwhile) {
  testing::TestServer server;
  const testing::TemporaryDirectory directory;
  const std::string cache = directory("cache");
  Client client = server.client();
  const auto session = Session::open(client, {.ttl = 600s}).or_throw();
  (void)client.put(kKey, "10.0.0.1:80", {.lease = session.lease()}).or_throw();
  const auto view = Discovery::open(client, {.service = "pay"}).or_throw();
  const auto live = reloader(client, {.cache_file = cache});
  const auto adopting = reloader(client, {.adoption = AdoptionOptions{}});
  const auto all = [&](auto holds) {
    return eventually(
        [&] { return holds(view.staleness()) && holds(live.staleness()) && holds(adopting.staleness()); });
  };
  ASSERT_TRUE(all([](auto staleness) { return staleness == 0ms; }));

  server.kill();
  const auto unloaded = Discovery::open(client, {.service = "pay"}).or_throw();
  EXPECT_EQ(unloaded.staleness(), kUnknown);
  EXPECT_EQ(reloader(client, {.cache_file = cache, .call = {.timeout = 200ms}}).staleness(), kUnknown);
  ASSERT_TRUE(all([](auto staleness) { return staleness > 3s && staleness < 60s; }));

  server.start();
  testing::revoke(server.client(), session.lease());
  ASSERT_TRUE(all([](auto staleness) { return staleness == 0ms; }));
  EXPECT_TRUE(eventually([&] { return view.pick().or_throw().instance().expiry_protected; }));
  EXPECT_TRUE(eventually([&] { return unloaded.staleness() == 0ms; }));
  (void)client.close();
  EXPECT_TRUE(all([](auto staleness) { return staleness == kUnknown; }));
}

TEST(ViewOutage, AnIdleViewWithOneEndpointBecomesStaleWhenTheServerHangs) {
  testing::TestServer server({.program = testing::built_server()});
  const auto config = reloader(server.client());
  (void)server.client().put("config/n", "1").or_throw();
  ASSERT_TRUE(eventually([&] { return config.snapshot()->value == 1; }));  // the watch is established
  server.pause();
  EXPECT_TRUE(eventually([&] { return config.staleness() > 0ms; }, 6s));
  server.resume();
  EXPECT_TRUE(eventually([&] { return config.staleness() == 0ms; }));
}

TEST(ViewOutage, RegisteringAgainMovesTheRecordBeforeTheOldLeaseIsRevoked) {
  const testing::TestServer server;
  const Client client = server.client();
  States states;
  Registry registry{client, {.ttl = 600s}};
  const auto self = registry.add(pay(states)).or_throw();
  self.wait_ready({.timeout = 10s}).or_throw();
  const KeyValue before = client.get(kKey).or_throw().value_or(KeyValue{});
  (void)client.put("witness", "", {.lease = before.lease}).or_throw();

  testing::Clock::advance(601s);  // the client gives up the lease, which the server still has
  ASSERT_TRUE(testing::keys_become(client, "witness", 0));
  const KeyValue now = client.get(kKey).or_throw().value_or(KeyValue{});
  EXPECT_NE(now.lease, before.lease);
  EXPECT_EQ(now.create_revision, before.create_revision);
}

TEST(ViewOutage, RegistryReportsMissingAndWrongCredentials) {
  const testing::AuthServer auth;
  for (ClientOptions options : {auth.server.options(), auth.options("nobody")}) {
    const testing::LogCounter logged("/services/pay/a: cannot register");
    options.log = logged.sink();
    States states;
    Registry registry{Client::open(options).or_throw()};
    const auto self = registry.add(pay(states)).or_throw();
    ASSERT_TRUE(states.wait_for(RegistrationState::kRegistering));
    EXPECT_NE(states.why().find("user"), std::string::npos) << states.why();
    EXPECT_TRUE(eventually([&] { return logged.count() == 1; }));
  }
}

TEST(ViewOutage, RegistryReportsAndRetriesRefusedWrites) {
  const testing::AuthServer auth;
  const auto allow = [&](AuthAccess access) {
    auth.admin.grant_permission("app", {access, AuthRange::prefix("/services/")}).or_throw();
  };
  testing::add_user(auth.root, "app", {});
  allow(AuthAccess::kRead);
  const testing::LogCounter logged("/services/pay/a: cannot ");
  ClientOptions options = auth.options("app");
  options.log = logged.sink();
  States states;
  const auto denied = [&] { return states.why().find("permission denied") != std::string::npos; };
  Registry registry{Client::open(options).or_throw(), {.ttl = 600s}};
  auto self = registry.add(pay(states)).or_throw();
  ASSERT_TRUE(eventually(denied, 5s));
  allow(AuthAccess::kReadWrite);
  ASSERT_TRUE(states.wait_for(RegistrationState::kRegistered, 10s));

  allow(AuthAccess::kRead);
  EXPECT_FALSE(self.close({.timeout = 500ms}));
  ASSERT_TRUE(eventually(denied, 5s));
  allow(AuthAccess::kReadWrite);
  EXPECT_TRUE(testing::keys_become(auth.root, kKey, 0));
  EXPECT_TRUE(eventually([&] { return logged.count() >= 2; }));
  EXPECT_EQ(logged.count(), 2);
}

TEST(ViewOutage, ACleanShutdownLogsNoWarning) {
  const testing::TestServer server;
  (void)server.client().put("config/n", "1").or_throw();
  ClientOptions options = server.options();
  options.log = [](const LogLine& line) { EXPECT_EQ(line.level, LogLevel::kInfo) << line.text; };
  for (int round = 0; round < 20; ++round) {
    States states;
    Client client = Client::open(options).or_throw();
    const auto config = reloader(client);
    Registry registry{client};
    auto self = registry.add(pay(states)).or_throw();
    self.wait_ready({.timeout = 10s}).or_throw();
    (void)self.set_weight(1, {.timeout = 0ms});  // leaves a write in flight
    const auto view = Discovery::open(client, {.service = "pay"}).or_throw();
    if (round % 2 == 0) client.close().or_throw();
  }
}

}  // namespace
}  // namespace conclave::view_outage_test
