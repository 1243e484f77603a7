// A registration reflects its override in the fields Addr and override.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <string>

#include "conclave/conclave.h"
#include "conclave/service_record.h"
#include "conclave/testing.h"
#include "support/test_auth.h"
#include "support/test_log.h"
#include "support/test_proxy.h"
#include "support/test_wait.h"

namespace conclave::own_override_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;

constexpr const char* kRecord = "/services/pay/a";
constexpr const char* kOverride = "/service-overrides/pay/a";
constexpr const char* kDrain = R"({"draining":true})";

struct Registered {
  explicit Registered(const Client& client)
      : registry(client, {.ttl = 3600s}),
        self(registry.add({.service = "pay", .id = "a", .address = "127.0.0.1", .port = 80}).or_throw()) {
    self.wait_ready({.timeout = 20s}).or_throw();
  }
  Registry registry;
  Registration self;
};

KeyValue stored(const Client& client) { return client.get(kRecord).or_throw().value_or(KeyValue{}); }

bool addr_becomes(const Client& client, bool present) {
  return eventually(
      [&] {
        const auto record = internal::Json::parse(stored(client).value);
        return record && record->has("Addr") == present;
      },
      30s);
}

TEST(OwnOverride, ChangesOnlyAddrAndTheCopy) {
  const testing::TestServer server;
  const Client client = server.client();
  const Registered instance(client);
  const std::string original = stored(client).value;
  for (const char* value : {kDrain, R"({"weight":0})", R"({"health":{"level":"critical"}})"}) {
    (void)client.put(kOverride, R"({"metadata":{"k":"v"}})").or_throw();  // needs no write
    (void)client.put(kOverride, value).or_throw();
    (void)client.put(kOverride, "invalid").or_throw();
    ASSERT_TRUE(addr_becomes(client, false)) << value;
    EXPECT_EQ(encode_service_record(decode_service_record(kRecord, stored(client).value).or_throw()).or_throw(),
              original);
    (void)client.del(kOverride).or_throw();
    ASSERT_TRUE(addr_becomes(client, true));
  }
  EXPECT_EQ(stored(client).version, 7);
}

TEST(OwnOverride, ANewInstanceRegistersWithoutARead) {
  const testing::TestServer server;
  testing::TestProxy proxy(server.port());
  proxy.swallow("/v3/kv/range");
  const Registered instance(Client::open({.endpoints = {proxy.endpoint()}}).or_throw());
  (void)server.client().put(kOverride, kDrain).or_throw();
  EXPECT_TRUE(addr_becomes(server.client(), false));
}

TEST(OwnOverride, DoesNotHinderARegistrationIfItIsDeniedAndTheRolesAreUnknown) {
  const testing::AuthServer auth(testing::built_server());
  testing::add_user(auth.root, "app", {{AuthAccess::kReadWrite, AuthRange::prefix("/services/pay/")}});
  testing::TestProxy proxy(auth.server.port());
  proxy.rewrite("/v3/auth/user/get", "/v3/auth/user/not");
  const testing::LogCounter refusals("cannot register");
  ClientOptions options = auth.options("app");
  options.endpoints = {proxy.endpoint()};
  options.log = refusals.sink();
  const Registered instance(Client::open(options).or_throw());
  EXPECT_GT(proxy.rewritten(), 0);
  EXPECT_EQ(refusals.count(), 0);
}

TEST(OwnOverride, CountsFromTheFirstWriteAndIsReadAgainAfterARestore) {
  testing::TestServer server;
  server.kill();
  server.back_up();
  server.start();
  for (int i = 0; i < 20; ++i) (void)server.client().put(kOverride, kDrain).or_throw();
  const Registered instance(server.client());
  ASSERT_TRUE(addr_becomes(server.client(), false));
  EXPECT_EQ(stored(server.client()).version, 1);

  server.kill();
  server.restore();
  server.start();
  ASSERT_TRUE(addr_becomes(server.client(), true));
  (void)server.client().put(kOverride, kDrain).or_throw();
  EXPECT_TRUE(addr_becomes(server.client(), false));
}

TEST(OwnOverride, FollowsThePermissionWithoutADeniedRequest) {
  const testing::AuthServer auth(testing::built_server());
  const AuthRange range = AuthRange::single(std::string("team") + kOverride);
  testing::add_user(auth.root, "app",
                    {{AuthAccess::kReadWrite, AuthRange::prefix("team/services/pay/")}, {AuthAccess::kWrite, range}});
  std::atomic<int> denials = 0;
  std::atomic<int> status_reads = 0;
  std::atomic<int> role_reads = 0;  // the server audits these
  const testing::LogCounter logged("may not read this override");
  ClientOptions options = auth.options("root");
  options.key_prefix = "team";
  const Client root = Client::open(options).or_throw();
  options.log = logged.sink();
  options.on_call = [&](const CallReport& report) {
    if (report.error && report.error->code == Code::kPermissionDenied) ++denials;
    if (report.method == "auth/status") ++status_reads;
    if (report.method == "auth/role/get") ++role_reads;
  };
  (void)root.put(kOverride, kDrain).or_throw();
  Registered instance(Client::open(testing::as_user(options, "app")).or_throw());
  ASSERT_TRUE(addr_becomes(root, true));
  for (const int reads : {2, 3}) {
    instance.self.set_weight(reads).or_throw();  // waits until the worker has finished the previous check
    testing::Clock::advance(61s);
    ASSERT_TRUE(eventually([&] { return status_reads == reads; }, 30s));
  }
  instance.self.set_weight(1).or_throw();
  EXPECT_EQ(role_reads, 1);

  auth.admin.grant_permission("app", {AuthAccess::kRead, range}).or_throw();
  testing::Clock::advance(61s);
  ASSERT_TRUE(addr_becomes(root, false));
  EXPECT_EQ(denials, 0);

  auth.admin.revoke_permission("app", range).or_throw();
  ASSERT_TRUE(eventually([&] { return logged.count() == 2; }, 30s));
  EXPECT_TRUE(addr_becomes(root, false));
}

TEST(OwnOverride, IgnoresRolesWhileAuthenticationIsOff) {
  const testing::TestServer server(testing::with_fast_hashing({.program = testing::built_server()}));
  const Client client = server.client();
  testing::add_user(client, "known", {});
  (void)client.put(kOverride, kDrain).or_throw();
  for (const char* user : {"known", "unknown"}) {
    Registered instance(Client::open(testing::as_user(server.options(), user)).or_throw());
    EXPECT_TRUE(addr_becomes(client, false)) << user;
    instance.registry.close().or_throw();
  }
}

}  // namespace
}  // namespace conclave::own_override_test
