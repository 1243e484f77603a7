#include "gateway/checks/address_reuse.h"

#include <gtest/gtest.h>

namespace gateway {
namespace {

// Listens on port 80. Its ID is its service's name, qualified by its host. Times are in seconds.
struct Entry {
  std::string service;
  std::string host;
  std::int64_t started = 0;
  std::int64_t silent_from = 0;
  std::int64_t silent_until = 0;
  std::string path = "/health";  // empty: the instance uses the SDK
  std::string user = {};
  std::string from = {};  // by default, its host
  std::vector<std::string> shared_with = {};
  bool unique_id = false;
  std::vector<std::string> resolved = {};
};

Catalog catalog_of(const std::vector<Entry>& entries) {
  conclave::CatalogSnapshot snapshot;
  const auto table = std::make_shared<DefinitionTable>();
  for (const Entry& entry : entries) {
    const std::string from = entry.from.empty() ? entry.host : entry.from;
    StoredDefinition definition{{.instance = {.id = entry.service + (entry.unique_id ? "-" : "@") + from,
                                              .service = entry.service,
                                              .address = entry.host,
                                              .port = 80,
                                              .started_ms = entry.started * 1000},
                                 .registered_from = from,
                                 .registered_by = entry.user}};
    ActiveCheck& check = definition.checks.active.emplace_back();
    check.target.url = "http://" + entry.host + entry.path;
    check.interval = std::chrono::seconds(2);
    check.port_shared_with = entry.shared_with;
    check.addresses = entry.resolved;
    check.outage = {entry.silent_from * 1000, entry.silent_until * 1000};
    check.responds = entry.silent_from == 0 || entry.silent_until != 0;
    check.failing_since_ms = check.responds ? 0 : check.outage.from_ms;
    if (entry.path.empty()) {
      snapshot.services[entry.service] =
          std::make_shared<conclave::InstanceList>(conclave::InstanceList{{definition.instance}});
    } else {
      table->services[entry.service].push_back(std::make_shared<StoredDefinition>(definition));
    }
  }
  return {snapshot, nullptr, table};
}

// The instances that have a successor.
std::string superseded(const std::vector<Entry>& entries, std::int64_t now = 200) {
  const Catalog catalog = catalog_of(entries);
  const AddressReuse reuse(catalog, now * 1000);
  std::string names;
  for (const auto& [service, definitions] : catalog.definitions()->services) {
    for (const auto& definition : definitions)
      if (reuse.judge(*definition).successor != nullptr) names += (names.empty() ? "" : " ") + definition->instance.id;
  }
  return names;
}

TEST(AddressReuse, ANewcomerDuringOrSoonAfterAnOutageIsASuccessor) {
  EXPECT_EQ(superseded({{"orders", "a", 1, 10}, {"billing", "a", 150}}), "orders@a");
  EXPECT_EQ(superseded({{"orders", "a", 1, 10, 20}, {"billing", "a", 80}}), "orders@a");
  EXPECT_EQ(superseded({{"orders", "a", 1, 10, 20}, {"billing", "a", 15, 0, 0, ""}}), "orders@a");
  EXPECT_EQ(superseded({{"orders", "a", 1, 10, 20}, {"billing", "a", 81}}), "");
  EXPECT_EQ(superseded({{"orders", "a", 1, 10, 20}, {"billing", "a", 7}}), "");
  EXPECT_EQ(superseded({{"orders", "a", 1, 10, 20}, {"billing", "a", 8}}), "orders@a");  // before the next probe
  EXPECT_EQ(superseded({{"orders", "a", 8, 10, 20}, {"billing", "a", 9}}), "");
  EXPECT_EQ(superseded({{"orders", "a", 1, 10}, {"billing", "a", 15, 16}}), "");  // nothing responds
  EXPECT_EQ(superseded({{"orders", "a", 1, 10}, {"billing", "b", 15}}), "");
}

TEST(AddressReuse, AKnownNeighborOrAnotherVirtualServiceIsNoSuccessor) {
  Entry orders{"orders", "a", 1, 10, 20};
  EXPECT_EQ(superseded({orders, {"billing", "a", 15, 0, 0, "/billing/health"}}), "");
  orders.shared_with = {"billing"};
  EXPECT_EQ(superseded({orders, {"billing", "a", 15}}), "");
}

TEST(AddressReuse, AHostNameBecomesAKnownNeighborOnlyAfterAMinute) {
  const Catalog catalog =
      catalog_of({{"billing", "127.0.0.2", 10}, {.service = "orders", .host = "a", .resolved = {"127.0.0.2"}}});
  const Definition& billing = *catalog.definitions()->services.at("billing").front();
  EXPECT_EQ(AddressReuse(catalog, 69'000).judge(billing).shared_with, std::vector<std::string>{});
  EXPECT_EQ(AddressReuse(catalog, 70'000).judge(billing).shared_with, std::vector<std::string>{"orders"});
}

TEST(AddressReuse, AnotherUserMustRegisterFromTheAddress) {
  const Entry orders{"orders", "a", 1, 10, 20, "/health", "red"};
  EXPECT_EQ(superseded({orders, {"billing", "a", 15, 0, 0, "/health", "blue"}}), "orders@a");
  EXPECT_EQ(superseded({orders, {"billing", "a", 15, 0, 0, "/health", "red", "c"}}), "orders@a");
  EXPECT_EQ(superseded({orders, {"billing", "a", 15, 0, 0, "/health", "blue", "c"}}), "");
  EXPECT_EQ(superseded({orders, {"billing", "a", 15, 0, 0, ""}}), "");
}

TEST(AddressReuse, WithoutAnOutageBothIdsMustHaveMoved) {
  const std::vector<Entry> swapped = {{"orders", "a", 1}, {"billing", "b", 1}, {"orders", "b", 9}, {"billing", "a", 9}};
  EXPECT_EQ(superseded(swapped), "billing@b orders@a");
  EXPECT_EQ(superseded(swapped, 400), "");
  EXPECT_EQ(superseded({{"orders", "a", 1}, {"billing", "b", 1, 10}, {"orders", "c", 9}, {"billing", "a", 9}}),
            "orders@a");
  EXPECT_EQ(superseded({{"x", "a", 1}, {"y", "b", 1}, {"z", "c", 1}, {"x", "b", 9}, {"y", "c", 9}, {"z", "a", 9}}),
            "x@a y@b z@c");
  EXPECT_EQ(superseded({{"x", "a", 1, 0, 0, "/x"}, {"y", "b", 1}, {"x", "b", 9, 0, 0, "/x"}, {"y", "a", 9}}), "");
  // Replicas that register their two services slowly, in either order.
  EXPECT_EQ(
      superseded({{"orders", "a", 1}, {"admin", "a", 9}, {"orders", "b", 3}, {"admin", "b", 12}, {"orders", "c", 20}}),
      "");
  EXPECT_EQ(
      superseded({{"admin", "a", 1}, {"orders", "a", 5}, {"orders", "b", 9}, {"admin", "b", 12}, {"orders", "c", 20}}),
      "");
  EXPECT_EQ(superseded({{"admin", "x", 1, 2}, {"orders", "a", 5}, {"admin", "a", 9}, {"orders", "b", 12}}), "");
  EXPECT_EQ(
      superseded({{"orders", "a", 1}, {"admin", "b", 3}, {"admin", "a", 5}, {"billing", "b", 7}, {"orders", "c", 9}}),
      "");
  // A role that passes from a crashed replica to another one.
  EXPECT_EQ(
      superseded({{"db", "a", 1, 30}, {"primary", "a", 5, 30}, {"db", "b", 3}, {"primary", "b", 40}, {"db", "c", 50}}),
      "");
  // A service that runs by itself on one host, and beside another on the next.
  EXPECT_EQ(superseded({{"admin", "a", 1}, {"orders", "b", 3}, {"admin", "b", 9}, {"orders", "c", 12}}), "");
}

TEST(AddressReuse, NewIdsShowASwapOnlyLongAfterTheStart) {
  const auto with_unique_ids = [](std::vector<Entry> entries) {
    for (Entry& entry : entries) entry.unique_id = true;
    return superseded(entries);
  };
  EXPECT_EQ(with_unique_ids({{"x", "a", 1}, {"y", "b", 1}, {"x", "b", 62}, {"y", "a", 62}}), "x-a y-b");
  EXPECT_EQ(with_unique_ids({{"x", "a", 1}, {"y", "b", 1}, {"x", "b", 61}, {"y", "a", 61}}), "");
  // A deployment moves y into the processes of x.
  EXPECT_EQ(with_unique_ids({{"x", "a", 1}, {"y", "b", 1, 90}, {"y", "a", 99}, {"x", "c", 99}, {"y", "c", 99}}), "");
  EXPECT_EQ(with_unique_ids({{"x", "a", 1}, {"x", "b", 1}, {"y", "a", 99}, {"y", "b", 110}, {"x", "c", 120}}), "");
}

}  // namespace
}  // namespace gateway
