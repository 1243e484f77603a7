#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "client/core.h"
#include "codec/codec.h"
#include "conclave/conclave.h"
#include "discovery/record.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::registry_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;
using testing::revoke;
using testing::TestServer;
using Told = testing::StateLog<RegistrationState, 10>;

ServiceOptions orders(std::string id = {}) {
  return {.service = "orders", .id = std::move(id), .address = "127.0.0.1", .port = 8080, .metadata = {{"a", "b"}}};
}

std::optional<Instance> stored(const Client& client, const std::string& id) {
  const auto kv = client.get("/services/orders/" + id).or_throw();
  if (!kv) return std::nullopt;
  return internal::decode_record(kv->key, kv->value).or_throw();
}

LeaseId lease_of(const Client& client, const std::string& id) {
  return client.get("/services/orders/" + id).or_throw()->lease;
}

TEST(Registry, RequestsOneLeaseForAllRegistrationsThatWaitForIt) {
  TestServer server;
  const Client client = Client::open({.endpoints = {server.endpoint()}, .call_timeout = 60s}).or_throw();
  Registry registry(client, {.ttl = 60s});
  server.pause();
  std::vector<Registration> waiting;
  for (const char* id : {"a", "b", "c"})
    EXPECT_FALSE(waiting.emplace_back(registry.add(orders(id)).or_throw()).wait_ready({.timeout = 50ms}));
  server.resume();
  for (const Registration& registration : waiting) registration.wait_ready({.timeout = 30s}).or_throw();
  EXPECT_EQ(ClusterAdmin(client).leases().or_throw().size(), 1U);
}

TEST(Registry, RegistersUnderOneLeaseAndGoesWithDraining) {
  TestServer server;
  const Client client = server.client();
  std::string id;
  Revision before{};
  {
    Registry registry{client, {.ttl = 5s}};
    auto first = registry.add(orders()).or_throw();
    auto second = registry.add(orders("second")).or_throw();
    first.wait_ready({.timeout = 5s}).or_throw();
    second.wait_ready({.timeout = 5s}).or_throw();
    id = first.id();
    const auto record = stored(client, id);
    ASSERT_TRUE(record.has_value());
    EXPECT_EQ(record->metadata.at("a"), "b");
    EXPECT_EQ(record->start.size(), 16u);
    EXPECT_GT(record->started_ms, 1'600'000'000'000);
    EXPECT_NE(number(lease_of(client, id)), 0);
    EXPECT_EQ(lease_of(client, id), lease_of(client, "second"));
    before = client.range({.key = "/services/", .prefix = true}).or_throw().revision;
  }
  EXPECT_TRUE(eventually([&] { return !stored(client, id) && !stored(client, "second"); }, 2s));
  // Both were marked draining before they went: nobody takes them for expired.
  auto history = Watch::open(client, {.key = "/services/orders/", .prefix = true, .from = Revision{number(before) + 1}})
                     .or_throw();
  std::set<std::string> draining;  // keys: the mark may be written twice
  for (int gone = 0; gone < 2;) {
    for (const Event& event : history.next({.timeout = 5s}).or_throw().events) {
      if (event.type == EventType::kDelete) {
        EXPECT_TRUE(draining.contains(event.kv.key)) << event.kv.key;
        ++gone;
      } else if (internal::decode_record(event.kv.value).or_throw().draining) {
        draining.insert(event.kv.key);
      }
    }
  }
}

TEST(Registry, LeavesInTwoRevisionsHoweverManyItHas) {
  TestServer server;
  const Client client = server.client();
  const auto all = [&] { return client.range({.key = "/services/", .prefix = true}).or_throw(); };
  std::vector<Registration> held;
  Revision before{};
  {
    Registry registry{client, {.ttl = 60s}};
    for (int i = 0; i < 5; ++i) held.push_back(registry.add(orders("n" + std::to_string(i))).or_throw());
    for (const Registration& one : held) one.wait_ready({.timeout = 10s}).or_throw();
    before = all().revision;
  }
  ASSERT_TRUE(eventually([&] { return all().kvs.empty(); }));
  EXPECT_EQ(number(all().revision), number(before) + 2) << "marked draining, then gone";
}

TEST(Registry, RegistersByItselfOnceTheClusterIsThere) {
  TestServer server;
  server.kill();
  const Client client = server.client();
  Registry registry{client};
  Told told;
  auto options = orders("late");
  options.on_state = told.listener();
  auto self = registry.add(std::move(options)).or_throw();
  const auto early = self.wait_ready({.timeout = 300ms});
  ASSERT_FALSE(early);
  EXPECT_EQ(early.error().code, Code::kDeadlineExceeded);
  EXPECT_EQ(self.state(), RegistrationState::kRegistering);
  server.start();
  ASSERT_TRUE(self.wait_ready({.timeout = 10s}));
  EXPECT_TRUE(stored(client, "late"));
  EXPECT_TRUE(told.wait_for(RegistrationState::kRegistered));
}

TEST(Registry, ReplacesALostLeaseForEver) {
  TestServer server;
  const Client client = server.client();
  Registry registry{client, {.ttl = 2s}};
  Told told;
  auto options = orders("phoenix");
  options.on_state = told.listener();
  auto self = registry.add(std::move(options)).or_throw();
  self.wait_ready({.timeout = 5s}).or_throw();
  const auto start = stored(client, "phoenix")->start;
  for (int i = 0; i < 3; ++i) {
    const LeaseId lease = lease_of(client, "phoenix");
    revoke(client, lease);
    ASSERT_TRUE(eventually([&] { return stored(client, "phoenix") && lease_of(client, "phoenix") != lease; }));
  }
  EXPECT_EQ(stored(client, "phoenix")->start, start);
  EXPECT_TRUE(told.wait_for(RegistrationState::kRegistered));
  EXPECT_NE(std::ranges::count(told.states(), RegistrationState::kRegistering), 0);
}

TEST(Registry, SurvivesRestartsOfTheServer) {
  TestServer server;
  const Client client = server.client();
  Registry registry{client, {.ttl = 3s}};
  auto self = registry.add(orders("steady")).or_throw();
  self.wait_ready({.timeout = 5s}).or_throw();
  for (int i = 0; i < 3; ++i) {
    server.kill();
    server.start();
  }
  std::this_thread::sleep_for(4s);  // longer than the TTL: the keepalives must go on
  EXPECT_TRUE(eventually([&] { return stored(client, "steady").has_value(); }));
  EXPECT_EQ(self.state(), RegistrationState::kRegistered);
}

TEST(Registry, PutsBackWhatWasDeletedOrOverwritten) {
  TestServer server;
  const Client client = server.client();
  Registry registry{client};
  auto self = registry.add(orders("fixed")).or_throw();
  self.wait_ready({.timeout = 5s}).or_throw();
  (void)client.del("/services/orders/fixed").or_throw();
  EXPECT_TRUE(eventually([&] { return stored(client, "fixed").has_value(); }));
  (void)client.put("/services/orders/fixed", "rubbish").or_throw();
  EXPECT_TRUE(eventually([&] { return client.get("/services/orders/fixed").or_throw()->value != "rubbish"; }));
  EXPECT_EQ(stored(client, "fixed")->id, "fixed");
}

TEST(Registry, HealthFallsAndRises) {
  TestServer server;
  const Client client = server.client();
  Registry registry{client};
  std::atomic<bool> alive{true};
  std::atomic<bool> throws{false};
  auto options = orders("checked");
  options.health = {.check = [&]() -> Health {
                      if (throws) throw std::runtime_error("no database");
                      return alive ? Health::passing() : Health::critical("database");
                    },
                    .every = 20ms,
                    .fall = 2,
                    .rise = 2};
  auto self = registry.add(std::move(options)).or_throw();
  self.wait_ready({.timeout = 5s}).or_throw();
  EXPECT_EQ(stored(client, "checked")->health, Health::passing());
  alive = false;
  EXPECT_TRUE(eventually([&] { return stored(client, "checked")->health == Health::critical("database"); }));
  alive = true;
  EXPECT_TRUE(eventually([&] { return stored(client, "checked")->health == Health::passing(); }));
  throws = true;
  EXPECT_TRUE(eventually([&] { return stored(client, "checked")->health.level == HealthLevel::kCritical; }));
  EXPECT_EQ(stored(client, "checked")->health.reason, "the check threw std::runtime_error");
}

TEST(Registry, AnUnhealthyStartIsRegisteredAsSuch) {
  TestServer server;
  const Client client = server.client();
  Registry registry{client};
  auto options = orders("sick");
  options.health = {.check = [] { return Health::critical("cold"); }, .every = 1h};
  auto self = registry.add(std::move(options)).or_throw();
  self.wait_ready({.timeout = 5s}).or_throw();
  EXPECT_EQ(stored(client, "sick")->health, Health::critical("cold"));
}

TEST(Registry, ACheckThatHangsKeepsTheOthersAndTheLeaseAlive) {
  TestServer server;
  const Client client = server.client();
  std::promise<void> release;
  const auto released = release.get_future().share();
  Registry registry{client, {.ttl = 1s}};
  auto healthy = registry.add(orders("healthy")).or_throw();
  auto options = orders("hangs");
  options.health = {.check = [released] { return released.wait(), Health::passing(); }, .every = 20ms};
  auto hangs = registry.add(std::move(options)).or_throw();
  ASSERT_TRUE(healthy.wait_ready({.timeout = 5s}));
  const auto waiting = hangs.wait_ready({.timeout = 2s});
  ASSERT_FALSE(waiting);
  EXPECT_NE(waiting.error().message.find("health check"), std::string::npos);
  EXPECT_TRUE(stored(client, "healthy").has_value());
  release.set_value();
  EXPECT_TRUE(hangs.wait_ready({.timeout = 5s}));
}

TEST(Registry, DrainWaitsForIdleThenRemoves) {
  TestServer server;
  const Client client = server.client();
  Registry registry{client};
  Told told;
  auto options = orders("leaving");
  options.on_state = told.listener();
  auto self = registry.add(std::move(options)).or_throw();
  self.wait_ready({.timeout = 5s}).or_throw();
  std::atomic<bool> idle{false};
  auto drained =
      std::async(std::launch::async, [&] { return self.drain({.grace = 20s, .idle = [&] { return idle.load(); }}); });
  EXPECT_TRUE(eventually([&] { return stored(client, "leaving")->draining; }));
  EXPECT_EQ(drained.wait_for(200ms), std::future_status::timeout);
  EXPECT_EQ(self.state(), RegistrationState::kDraining);
  idle = true;
  const auto result = drained.get();
  EXPECT_TRUE(result) << to_string(result.error());
  EXPECT_FALSE(stored(client, "leaving"));
  EXPECT_EQ(self.state(), RegistrationState::kGone);
  EXPECT_TRUE(told.wait_for(RegistrationState::kGone));
  EXPECT_EQ(told.states(),
            (std::vector{RegistrationState::kRegistered, RegistrationState::kDraining, RegistrationState::kGone}));
  auto again = registry.add(orders("leaving")).or_throw();
  EXPECT_TRUE(again.wait_ready({.timeout = 5s}));
}

TEST(Registry, DrainAgainstADeadClusterEndsInTimeAndTells) {
  TestServer server;
  const Client client = server.client();
  Registry registry{client};
  auto self = registry.add(orders("x")).or_throw();
  self.wait_ready({.timeout = 5s}).or_throw();
  server.kill();
  const auto start = std::chrono::steady_clock::now();
  const auto drained = self.drain({.grace = 100ms, .call = {.timeout = 300ms}});
  EXPECT_LT(std::chrono::steady_clock::now() - start, 2s);
  ASSERT_FALSE(drained);
  EXPECT_EQ(drained.error().outcome, Outcome::kMayHaveHappened);
}

TEST(Registry, IsEndedQuicklyWhenNobodyAnswers) {
  TestServer server;
  const Client client = server.client();
  auto registry = std::make_optional<Registry>(client);
  auto self = std::make_optional(registry->add(orders("x")).or_throw());
  self->wait_ready({.timeout = 5s}).or_throw();
  server.pause();
  const auto start = std::chrono::steady_clock::now();
  registry.reset();
  EXPECT_EQ(self->state(), RegistrationState::kGone);
  self.reset();
  EXPECT_LT(std::chrono::steady_clock::now() - start, 1s);  // 200 ms, and a busy machine
  server.resume();
  EXPECT_TRUE(eventually([&] { return !stored(client, "x"); }));
}

TEST(Registry, CloseWaitsUntilTheClusterHasForgottenIt) {
  TestServer server;
  const Client client = server.client();
  Registry registry{client};
  auto one = registry.add(orders("one")).or_throw();
  auto two = registry.add(orders("two")).or_throw();
  one.wait_ready({.timeout = 5s}).or_throw();
  two.wait_ready({.timeout = 5s}).or_throw();
  EXPECT_TRUE(one.close());
  EXPECT_FALSE(stored(client, "one"));
  EXPECT_TRUE(stored(client, "two"));
  const LeaseId lease = lease_of(client, "two");
  EXPECT_TRUE(registry.close());
  EXPECT_FALSE(stored(client, "two"));
  EXPECT_EQ(client.put("a", "b", {.lease = lease}).error().code, Code::kNotFound);  // it is revoked
  EXPECT_EQ(two.state(), RegistrationState::kGone);
  EXPECT_EQ(registry.add(orders("three")).error().message, "the registry is closed");
  EXPECT_TRUE(registry.close());
  Registry unused{client};
  EXPECT_TRUE(unused.close());
}

TEST(Registry, CloseTellsWhenNobodyAnswers) {
  TestServer server;
  const Client client = server.client();
  Registry registry{client};
  auto self = registry.add(orders("x")).or_throw();
  self.wait_ready({.timeout = 5s}).or_throw();
  server.pause();
  const auto start = std::chrono::steady_clock::now();
  const auto closed = registry.close({.timeout = 300ms});
  EXPECT_LT(std::chrono::steady_clock::now() - start, 2s);
  ASSERT_FALSE(closed);
  EXPECT_EQ(closed.error().code, Code::kDeadlineExceeded);
  EXPECT_EQ(closed.error().outcome, Outcome::kMayHaveHappened);
  server.resume();
  EXPECT_TRUE(eventually([&] { return !stored(client, "x"); }));
}

TEST(Registry, EndsWithItsClient) {
  TestServer server;
  const Client watcher = server.client();
  Client client = server.client();
  Registry registry{client};
  auto self = registry.add(orders("x")).or_throw();
  self.wait_ready({.timeout = 5s}).or_throw();
  EXPECT_TRUE(client.close());
  EXPECT_FALSE(stored(watcher, "x"));
  EXPECT_EQ(self.state(), RegistrationState::kGone);
  EXPECT_EQ(registry.add(orders("y")).error().code, Code::kFailedPrecondition);
}

TEST(Registry, UpdateIsStoredAndSurvivesReregistration) {
  TestServer server;
  const Client client = server.client();
  Registry registry{client};
  auto self = registry.add(orders("a")).or_throw();
  const auto weight = [&] { return stored(client, "a").value_or(Instance{.weight = -1}).weight; };
  const auto metadata = [&] { return stored(client, "a").value_or(Instance{}).metadata; };
  self.set_weight(7).or_throw();
  EXPECT_EQ(weight(), 7);
  EXPECT_EQ(metadata(), orders().metadata);
  const std::map<std::string, std::string> canary{{"canary", "yes"}};
  self.set_metadata({{"canary", "yes"}}).or_throw();
  EXPECT_EQ(metadata(), canary);

  EXPECT_EQ(self.set_weight(-1).error().code, Code::kInvalidArgument);
  const std::map<std::string, std::string> oversized{{"x", std::string(70000, 'x')}};
  EXPECT_EQ(self.set_metadata(oversized).error().code, Code::kInvalidArgument);

  testing::revoke(client, client.get("/services/orders/a").or_throw().value_or(KeyValue{}).lease);
  EXPECT_TRUE(eventually([&] { return weight() == 7 && metadata() == canary; }));
  self.close().or_throw();
  EXPECT_EQ(self.set_weight(1).error().code, Code::kFailedPrecondition);
}

TEST(Registry, UpdateDuringAnOutageIsStoredLater) {
  TestServer server;
  const Client client = server.client();
  Registry registry{client};
  auto self = registry.add(orders("a")).or_throw();
  self.wait_ready({.timeout = 10s}).or_throw();
  server.kill();
  const Status updated = self.set_weight(7, {.timeout = 100ms});
  ASSERT_FALSE(updated);
  EXPECT_EQ(updated.error().code, Code::kDeadlineExceeded);
  EXPECT_EQ(updated.error().outcome, Outcome::kMayHaveHappened);
  server.start();
  EXPECT_TRUE(eventually([&] { return stored(client, "a").value_or(Instance{}).weight == 7; }, 30s));
}

TEST(Registry, RefusesBadArgumentsByName) {
  const Client client = Client::open({.endpoints = {"http://127.0.0.1:1"}}).or_throw();
  Registry registry{client};
  const auto refused = [&](auto change, const std::string& name) {
    auto options = orders("a");
    change(options);
    const auto added = registry.add(std::move(options));
    ASSERT_FALSE(added) << name;
    EXPECT_EQ(added.error().code, Code::kInvalidArgument);
    EXPECT_TRUE(added.error().message.starts_with(name)) << added.error().message;
  };
  refused([](auto& o) { o.service = "a/b"; }, "service");
  refused([](auto& o) { o.id = "a b"; }, "id");
  refused([](auto& o) { o.address = ""; }, "address");
  refused([](auto& o) { o.address = "[::1]"; }, "address");
  for (const char* address : {"192.168.1.100:8080", "node1:8080", "[fd00::7]:8080"})
    refused([&](auto& o) { o.address = address; }, "address: '" + std::string(address) + "' includes a port");
  for (const char* address : {"0.0.0.0", "::", "0:0::0", "::ffff:0.0.0.0", "*"})
    refused([&](auto& o) { o.address = address; }, "address: '" + std::string(address) + "' is a wildcard");
  for (const char* address : {"http://node1", "10.0.0.256", "0", "a,b", "fd00:::7"})
    refused([&](auto& o) { o.address = address; }, "address");
  for (const char* address : {"fd00::7", "fe80::1%eth0", "my_host", "m\xC3\xBCnchen.example"})
    EXPECT_TRUE(registry.add({.service = "orders", .address = address, .port = 1})) << address;
  refused([](auto& o) { o.port = 0; }, "port");
  refused([](auto& o) { o.weight = 65536; }, "weight");
  refused([](auto& o) { o.zone = "\xFF"; }, "zone");
  refused([](auto& o) { o.metadata["x"] = std::string(70000, 'x'); }, "metadata");
  refused([](auto& o) { o.health = {.check = [] { return Health(); }, .fall = 0}; }, "health.fall");
  auto once = registry.add(orders("twice")).or_throw();
  EXPECT_EQ(registry.add(orders("twice")).error().code, Code::kInvalidArgument);
  Registry bad_ttl{client, {.ttl = 0s}};
  EXPECT_EQ(bad_ttl.add(orders()).error().code, Code::kInvalidArgument);
}

TEST(Registry, MayBeDestroyedFromInsideItsCallback) {
  TestServer server;
  const Client client = server.client();
  const auto destroyed = std::make_shared<std::atomic<bool>>(false);
  std::shared_ptr<Registry> registry(new Registry(client), [destroyed](const Registry* ended) {
    delete ended;
    *destroyed = true;
  });
  auto own = std::make_shared<std::optional<Registration>>();
  std::promise<void> go;
  std::promise<void> done;
  auto options = orders("suicidal");
  options.on_state = [&, ready = go.get_future().share(), own, registry](RegistrationState state,
                                                                         const std::string&) mutable {
    if (state != RegistrationState::kRegistered) return;
    ready.wait();
    own->reset();
    registry.reset();
    done.set_value();
  };
  own->emplace(registry->add(std::move(options)).or_throw());
  registry.reset();
  go.set_value();
  EXPECT_EQ(done.get_future().wait_for(10s), std::future_status::ready);
  EXPECT_TRUE(eventually([&] { return !stored(client, "suicidal"); }));
  EXPECT_TRUE(eventually([&] { return destroyed->load(); }));
}

}  // namespace
}  // namespace conclave::registry_test
