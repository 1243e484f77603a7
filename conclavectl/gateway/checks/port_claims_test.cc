#include "gateway/checks/port_claims.h"

#include <absl/strings/str_join.h>
#include <gtest/gtest.h>

namespace gateway {
namespace {

// An instance at port 80 of 127.0.0.2, whose ID is its position in the row.
struct Registrant {
  std::string service;
  std::int64_t at_ms;
  std::string path = "/health";  // of its check; or "tcp", "none", or "sdk" for an instance without a definition
  std::string user = "red";
  std::string name = {};  // its address, which resolves to 127.0.0.2
  std::vector<std::string> shared_with = {};
};

std::string port_changes(const std::vector<Registrant>& row, bool users = false) {
  auto table = std::make_shared<DefinitionTable>();
  conclave::CatalogSnapshot snapshot;
  for (const Registrant& one : row) {
    StoredDefinition definition;
    definition.instance = {.id = std::to_string(&one - row.data()),
                           .service = one.service,
                           .address = one.name.empty() ? "127.0.0.2" : one.name,
                           .port = 80,
                           .started_ms = one.at_ms};
    definition.registered_ms = one.at_ms;
    definition.registered_by = one.user;
    definition.port.shared_with = one.shared_with;
    ActiveCheck& check = definition.checks.active.emplace_back();
    check.target.url = one.path == "tcp" ? "tcp://127.0.0.2:80" : "http://127.0.0.2" + one.path;
    if (!one.name.empty()) check.addresses = {"127.0.0.2"};
    if (one.path == "none") definition.checks = {};
    if (one.path == "sdk") {
      snapshot.services = {{one.service, std::make_shared<conclave::InstanceList>(std::vector{definition.instance})}};
    } else {
      table->services[one.service].push_back(std::make_shared<StoredDefinition>(definition));
    }
  }
  const Catalog catalog(snapshot, nullptr, table);
  std::set<std::string> changes;
  for (const auto& [definition, use] : find_port_changes(catalog, users))
    changes.insert(definition->instance.id +
                   (use.is_taken() ? " to " + use.taken_by : " with " + absl::StrJoin(use.shared_with, ",")));
  return absl::StrJoin(changes, "; ");
}

TEST(PortClaims, TheNewestRegistrationTakesThePort) {
  for (const char* old : {"/health", "tcp", "none"}) {
    for (const char* newer : {"/health", "tcp", "none", "sdk"})
      EXPECT_EQ(port_changes({{"a", 1000, old}, {"b", 3001, newer}}), "0 to b/1") << old << " " << newer;
  }
  EXPECT_EQ(port_changes({{"a", 1000}, {"a", 9000}}), "0 to a/1");
  EXPECT_EQ(port_changes({{"a", 1000}, {"b", 9000}, {"c", 9001, "/metrics"}}), "0 to b/1");
  EXPECT_EQ(port_changes({{.service = "a", .at_ms = 1000, .name = "a.test"}, {"b", 9000}}), "0 to b/1");
  EXPECT_EQ(port_changes({{"a", 1000}, {.service = "b", .at_ms = 9000, .name = "b.test"}}), "0 to b/1");
  EXPECT_EQ(port_changes({{"a", 1000, "sdk"}, {"b", 9000}}), "");
}

TEST(PortClaims, ServicesShareAPortOnPurpose) {
  EXPECT_EQ(port_changes({{"a", 1000}, {"b", 3000}, {"c", 5000}}), "0 with c,b; 1 with c,a; 2 with b,a");
  EXPECT_EQ(port_changes({{"a", 1000, "/a"}, {"b", 9000, "/b"}}), "");
  EXPECT_EQ(port_changes({{"a", 1000, "none"}, {"a", 9000, "none"}}), "");
  EXPECT_EQ(port_changes({{"a", 1000, "tcp", "red", "a.test"}, {"b", 9000, "tcp", "red", "b.test"}}), "");
  EXPECT_EQ(port_changes({{.service = "a", .at_ms = 1000, .shared_with = {"b"}}, {"b", 9000}}), "1 with a");
  EXPECT_EQ(port_changes({{"a", 1000}, {.service = "b", .at_ms = 9000, .shared_with = {"a"}}}), "0 with b");
}

TEST(PortClaims, AUserAffectsOnlyItsOwnInstances) {
  EXPECT_EQ(port_changes({{"a", 1000}, {"b", 9000}}, true), "0 to b/1");
  EXPECT_EQ(port_changes({{"a", 1000}, {"b", 9000, "/health", "blue"}}, true), "");
  EXPECT_EQ(port_changes({{"a", 1000, "/health", ""}, {"b", 9000, "sdk"}}, true), "");
}

}  // namespace
}  // namespace gateway
