// A registry with many registrations batches its requests, and still treats each registration separately.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "conclave/conclave.h"
#include "discovery/record.h"
#include "support/test_auth.h"
#include "support/test_proxy.h"
#include "support/test_wait.h"

namespace conclave::registry_batch_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;
using testing::TestServer;

ServiceOptions instance(int index, std::size_t padding = 0) {
  return {.service = "pay",
          .id = std::to_string(index),
          .address = "127.0.0.1",
          .port = 80,
          .metadata = {{"padding", std::string(padding, 'x')}}};
}

std::vector<ServiceOptions> instances(int count, std::size_t padding = 0) {
  std::vector<ServiceOptions> all;
  all.reserve(static_cast<std::size_t>(count));
  for (int i = 0; i < count; ++i) all.push_back(instance(i, padding));
  return all;
}

RangeResult records(const Client& client) { return client.range({.key = "/services/", .prefix = true}).or_throw(); }

std::size_t revisions_of(const RangeResult& range) {
  std::set<Revision> revisions;
  for (const KeyValue& kv : range.kvs) revisions.insert(kv.mod_revision);
  return revisions.size();
}

// The server is paused while the registrations are added, so that all of them wait for the lease.
struct Fleet {
  Fleet(TestServer& server, ClientOptions options, const std::vector<ServiceOptions>& services)
      : client(Client::open(counting(std::move(options))).or_throw()), registry(client, {.ttl = 60s}) {
    server.pause();
    for (const ServiceOptions& service : services) held.push_back(registry.add(service).or_throw());
    server.resume();
  }
  ClientOptions counting(ClientOptions options) {
    options.call_timeout = 60s;
    options.on_call = [this](const CallReport& report) {
      if (report.error && report.method.starts_with("kv/")) ++refused;
      if (!report.error && report.method == "kv/txn") ++accepted;  // the client's check for a restore is a range
    };
    return options;
  }
  void wait_ready(std::optional<std::size_t> except = std::nullopt) const {
    for (std::size_t i = 0; i < held.size(); ++i) {
      if (i != except) held[i].wait_ready({.timeout = 60s}).or_throw();
    }
  }
  // Returns how many records were marked as draining in the last revision in which they existed.
  std::int64_t close_and_count_marks(const Client& reader) {
    registry.close().or_throw();
    const Revision before{number(records(reader).revision) - 1};
    const RangeResult last = reader.range({.key = "/services/", .prefix = true, .revision = before}).or_throw();
    return std::ranges::count_if(last.kvs,
                                 [](const KeyValue& kv) { return internal::decode_record(kv.value)->draining; });
  }

  std::atomic<int> accepted{0};
  std::atomic<int> refused{0};
  Client client;
  Registry registry;
  std::vector<Registration> held;
};

TEST(RegistryBatch, RegistersAThousandInTenRevisions) {
  TestServer server;
  const Client client = server.client();
  (void)client.put("/service-overrides/pay/7", R"({"draining":true})").or_throw();
  (void)client.put("/services/pay/8", "left by an earlier process").or_throw();
  Fleet fleet(server, server.options(), instances(1000));
  fleet.wait_ready();
  const RangeResult all = records(client);
  EXPECT_EQ(all.count, 1000);
  EXPECT_EQ(revisions_of(all), 10U);
  EXPECT_TRUE(eventually([&] { return fleet.accepted >= 30; }));
  EXPECT_EQ(fleet.accepted, 30);  // overrides, records and writes
  const auto has_addr = [&](const std::string& id) {
    return client.get("/services/pay/" + id).or_throw().value_or(KeyValue{}).value.find("Addr") != std::string::npos;
  };
  EXPECT_FALSE(has_addr("7"));
  EXPECT_TRUE(has_addr("8"));

  (void)client.put("/service-overrides/pay/1", R"({"draining":true})").or_throw();
  (void)client.del("/services/pay/999").or_throw();
  EXPECT_TRUE(eventually([&] { return !has_addr("1") && has_addr("999"); }, 30s));
  EXPECT_EQ(fleet.close_and_count_marks(client), 1000);
}

TEST(RegistryBatch, RegistersAgainInBatchesAfterALostLease) {
  TestServer server;
  const Client client = server.client();
  Fleet fleet(server, server.options(), instances(300));
  fleet.wait_ready();
  testing::revoke(client, records(client).kvs.at(0).lease);
  ASSERT_TRUE(eventually([&] { return records(client).count == 300; }, 30s));
  EXPECT_EQ(revisions_of(records(client)), 3U);
}

TEST(RegistryBatch, RemovesInBatches) {
  TestServer server;
  const Client client = server.client();
  Fleet fleet(server, server.options(), instances(300));
  fleet.wait_ready();
  const Revision before = records(client).revision;
  server.pause();
  fleet.held.clear();
  fleet.held.push_back(fleet.registry.add(instance(299)).or_throw());  // must wait for the removal of its predecessor
  server.resume();
  fleet.wait_ready();
  const RangeResult left = records(client);
  ASSERT_EQ(left.count, 1);
  EXPECT_EQ(left.kvs.at(0).version, 1);
  // At most four batches, as the first one may be small. Each is marked, then deleted.
  EXPECT_LE(number(left.revision) - number(before), 4 * 2 + 1);
}

TEST(RegistryBatch, StaysWithinTheDefaultRequestSize) {
  TestServer server;
  Fleet fleet(server, server.options(), instances(40, 60000));
  fleet.wait_ready();
  EXPECT_EQ(revisions_of(records(server.client())), 5U);
  EXPECT_EQ(fleet.close_and_count_marks(server.client()), 40);
  EXPECT_EQ(fleet.refused, 0);
}

TEST(RegistryBatch, LearnsALowerLimitOfOperations) {
  for (const auto& [limit, revisions] : {std::pair{"16", 18U}, std::pair{"1", 200U}}) {
    TestServer server({.arguments = {std::string("--max-txn-ops=") + limit}});
    Fleet fleet(server, server.options(), instances(200));
    fleet.wait_ready();
    EXPECT_EQ(revisions_of(records(server.client())), revisions);
    EXPECT_EQ(fleet.close_and_count_marks(server.client()), 200);
    EXPECT_LE(fleet.refused, 6);
  }
}

TEST(RegistryBatch, IsolatesARecordAboveALowerRequestSize) {
  TestServer server({.arguments = {"--max-request-bytes=16384"}});
  auto services = instances(100);
  services[40] = instance(40, 20000);
  Fleet fleet(server, server.options(), services);
  fleet.wait_ready(40);
  EXPECT_EQ(records(server.client()).count, 99);
  EXPECT_LE(revisions_of(records(server.client())), 10U);
  const Status waited = fleet.held[40].wait_ready({.timeout = 1ms});
  ASSERT_FALSE(waited);
  EXPECT_NE(waited.error().message.find("too large"), std::string::npos) << waited.error().message;
  EXPECT_EQ(fleet.close_and_count_marks(server.client()), 99);
}

TEST(RegistryBatch, IsolatesADeniedRecordUntilItIsPermitted) {
  testing::AuthServer auth;
  testing::add_user(auth.root, "app", {{AuthAccess::kReadWrite, AuthRange::prefix("/services/pay/")}});
  auto services = instances(100);
  services[40].service = "other";
  std::atomic<int> complaints{0};
  for (ServiceOptions& service : services) {
    if (service.service != "pay") continue;
    service.on_state = [&](RegistrationState state, const std::string&) {
      if (state == RegistrationState::kRegistering) ++complaints;
    };
  }
  Fleet fleet(auth.server, auth.options("app"), services);
  fleet.wait_ready(40);
  EXPECT_EQ(revisions_of(records(auth.root)), 1U);
  EXPECT_EQ(fleet.held[40].state(), RegistrationState::kRegistering);
  EXPECT_EQ(complaints, 0);
  auth.admin.grant_permission("app", {AuthAccess::kReadWrite, AuthRange::prefix("/services/other/")}).or_throw();
  fleet.wait_ready();
}

TEST(RegistryBatch, RepeatsOnlyTheRecordThatConflicts) {
  TestServer server;
  const Client client = server.client();
  testing::TestProxy proxy(server.port());
  proxy.intercept("request_put", [&](const testing::TestProxy::Deliver&) {
    (void)client.put("/services/pay/1", "written between the read and the write").or_throw();
  });
  Fleet fleet(server, {.endpoints = {proxy.endpoint()}}, instances(3));
  fleet.wait_ready();
  const RangeResult all = records(client);
  EXPECT_EQ(all.kvs.at(0).mod_revision, all.kvs.at(2).mod_revision);
  EXPECT_EQ(all.kvs.at(0).version, 1);
  EXPECT_EQ(all.kvs.at(1).version, 2);
  EXPECT_TRUE(internal::decode_record(all.kvs.at(1).value));
}

TEST(RegistryBatch, WritesOnceIfTheResponseIsLost) {
  TestServer server;
  testing::TestProxy proxy(server.port());
  std::atomic<bool> lost{false};
  proxy.intercept("request_put", [&](const testing::TestProxy::Deliver& deliver) {
    deliver();
    lost = true;
  });
  Fleet fleet(server, {.endpoints = {proxy.endpoint()}}, instances(3));
  fleet.wait_ready();
  EXPECT_TRUE(lost);
  const RangeResult all = records(server.client());
  EXPECT_EQ(revisions_of(all), 1U);
  for (const KeyValue& kv : all.kvs) EXPECT_EQ(kv.version, 1);
}

}  // namespace
}  // namespace conclave::registry_batch_test
