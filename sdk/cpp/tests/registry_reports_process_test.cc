// What reaches views that may not read overrides, and what a registry logs about its health.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <mutex>
#include <string>
#include <vector>

#include "conclave/conclave.h"
#include "conclave/service_admin.h"
#include "conclave/service_record.h"
#include "support/test_auth.h"
#include "support/test_paths.h"
#include "support/test_wait.h"

namespace conclave::registry_reports_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;

constexpr const char* kRecord = "/services/pay/a";
constexpr const char* kOverride = "/service-overrides/pay/a";

ServiceOptions pay() { return {.service = "pay", .id = "a", .address = "127.0.0.1", .port = 80}; }

std::string gateway_record(std::string_view override_value = {}) {
  const Instance instance{.id = "a", .service = "pay", .address = "127.0.0.1", .port = 80, .start = "gateway"};
  return encode_service_record(instance, override_value).or_throw();
}

bool shows(const Discovery& view, bool draining, int weight) {
  return eventually(
      [&] {
        const auto now = view.snapshot();
        return now->instances.size() == 1 && now->instances[0].draining == draining &&
               now->instances[0].weight == weight;
      },
      60s);
}

class OverrideCopy : public ::testing::Test {
 protected:
  // The user may use the records, and has `more`.
  Client user(const std::string& name, AuthAccess records, std::vector<AuthPermission> more = {}) const {
    more.push_back({records, AuthRange::prefix("/services/pay/")});
    testing::add_user(auth_.root, name, more);
    return Client::open(auth_.options(name)).or_throw();
  }
  KeyValue stored() const { return auth_.root.get(kRecord).or_throw().value_or(KeyValue{}); }

  const testing::AuthServer auth_{testing::built_server()};
  const AuthRange overrides_ = AuthRange::prefix("/service-overrides/pay/");
  const ServiceAdmin admin_{auth_.root};
  const Discovery view_ = Discovery::open(user("caller", AuthAccess::kRead), {.service = "pay"}).or_throw();
};

TEST_F(OverrideCopy, IsWrittenByARegistry) {
  Registry registry(auth_.root);
  const auto self = registry.add(pay()).or_throw();
  (void)auth_.root.put(kOverride, R"({"draining":true,"weight":5})").or_throw();
  ASSERT_TRUE(shows(view_, true, 5));
  EXPECT_FALSE(view_.pick());
  (void)auth_.root.del(kOverride).or_throw();
  ASSERT_TRUE(shows(view_, false, 100));
  EXPECT_TRUE(view_.pick());
}

TEST_F(OverrideCopy, IsKeptByARegistryThatMayNotReadOverrides) {
  Registry registry(user("app", AuthAccess::kReadWrite));
  auto self = registry.add(pay()).or_throw();
  self.wait_ready({.timeout = 30s}).or_throw();
  admin_.set_draining("pay", "a", true).or_throw();
  self.set_weight(7, {.timeout = 30s}).or_throw();
  ASSERT_TRUE(shows(view_, true, 7));
  EXPECT_EQ(admin_.drain_warning("pay", "a", 0ms), std::nullopt);

  (void)auth_.root.del(kRecord).or_throw();
  self.set_weight(8, {.timeout = 30s}).or_throw();
  ASSERT_TRUE(shows(view_, true, 8));
  admin_.set_draining("pay", "a", false).or_throw();
  self.set_weight(9, {.timeout = 30s}).or_throw();
  EXPECT_TRUE(shows(view_, false, 9));
}

TEST_F(OverrideCopy, IsInTheLastRecordOfARegistration) {  // a displaced instance adopts it from there
  Registry registry(user("app", AuthAccess::kReadWrite));
  auto self = registry.add(pay()).or_throw();
  self.wait_ready({.timeout = 30s}).or_throw();
  admin_.set_draining("pay", "a", true).or_throw();
  self.set_weight(7, {.timeout = 30s}).or_throw();
  registry.close({.timeout = 30s}).or_throw();
  const Revision deleted = auth_.root.range({.key = kRecord}).or_throw().revision;
  const auto last = auth_.root.range({.key = kRecord, .revision = Revision{number(deleted) - 1}}).or_throw();
  EXPECT_NE(last.kvs.at(0).value.find(R"("override":{"draining":true})"), std::string::npos);
}

TEST_F(OverrideCopy, IsWrittenForAGatewayAndKeepsTheLease) {
  const LeaseId lease = grant_lease(auth_.root, 3600s).or_throw().id;
  (void)auth_.root.put(kRecord, gateway_record(), {.lease = lease}).or_throw();
  admin_.set_draining("pay", "a", true).or_throw();
  admin_.set_weight("pay", "a", 5).or_throw();
  ASSERT_TRUE(shows(view_, true, 5));
  EXPECT_EQ(stored().lease, lease);
  admin_.remove_override("pay", "a").or_throw();
  EXPECT_TRUE(shows(view_, false, 100));
  EXPECT_EQ(stored().value, gateway_record());
}

TEST_F(OverrideCopy, NeverReplacesARecordWithUnknownFields) {
  const std::string record = R"({"later":1,)" + gateway_record().substr(1);
  (void)auth_.root.put(kRecord, record).or_throw();
  admin_.set_draining("pay", "a", true).or_throw();
  EXPECT_EQ(stored().value, record);
  EXPECT_NE(admin_.drain_warning("pay", "a", 0ms).value_or("").find("may still use"), std::string::npos);
}

TEST_F(OverrideCopy, IsReportedIfTheOperatorMayNotUpdateIt) {
  (void)auth_.root.put(kRecord, gateway_record()).or_throw();
  admin_.set_draining("pay", "a", true).or_throw();
  const ServiceAdmin limited(user("operator", AuthAccess::kRead, {{AuthAccess::kReadWrite, overrides_}}));
  limited.set_draining("pay", "a", false).or_throw();
  EXPECT_NE(limited.drain_warning("pay", "a", 0ms).value_or("").find("may still skip"), std::string::npos);
  admin_.set_draining("pay", "a", false).or_throw();
  EXPECT_EQ(stored().value, gateway_record());
}

TEST_F(OverrideCopy, CountsOnlyWhileTheViewMayNotReadOverrides) {
  (void)auth_.root.put(kRecord, gateway_record(R"({"draining":true})")).or_throw();
  (void)auth_.root.put(kOverride, R"({"weight":5})").or_throw();
  const auto privileged = Discovery::open(auth_.root, {.service = "pay"}).or_throw();
  privileged.wait_ready({.timeout = 30s}).or_throw();
  EXPECT_TRUE(privileged.pick());
  EXPECT_FALSE(admin_.service("pay").or_throw().instances.at(0).draining);

  ASSERT_TRUE(shows(view_, true, 100));
  auth_.admin.grant_permission("caller", {AuthAccess::kRead, overrides_}).or_throw();
  ASSERT_TRUE(shows(view_, false, 5));
  auth_.admin.revoke_permission("caller", overrides_).or_throw();
  EXPECT_TRUE(shows(view_, true, 100));
}

TEST_F(OverrideCopy, MatchesTheGoldenRecord) {
  std::string golden;
  std::getline(std::ifstream(testing::source_path("tests/golden/services-1-override/record.json")), golden);
  EXPECT_EQ(gateway_record(R"({"weight":5,"draining":true,"health":{"level":"warning","reason":"private"},)"
                           R"("metadata":{"note":"private"}})"),
            golden);
  (void)auth_.root.put(kRecord, golden).or_throw();
  ASSERT_TRUE(shows(view_, true, 5));
  EXPECT_EQ(view_.snapshot()->instances[0].health.level, HealthLevel::kWarning);
}

TEST(RestartWarning, IsForGeneratedIds) {
  Registry registry(Client::open({.endpoints = {"http://127.0.0.1:1"}, .quiet = true}).or_throw());
  EXPECT_TRUE(ServiceAdmin::restart_warning(registry.add({.service = "pay", .address = "h", .port = 1})->id()));
  for (const char* id : {"", "orders-1", "0a1b2c3d", "-0a1b2c3d", "1-0a1b2c3d", "web--0a1b2c3d", "web-1-0a1b2c3",
                         "web-x1-0a1b2c3d", "orders-7d9f8b6c5d-x2x4z"})
    EXPECT_FALSE(ServiceAdmin::restart_warning(id)) << id;
}

TEST(HealthLog, HasOneWarningForEachChange) {
  const testing::TestServer server;
  std::mutex mutex;
  std::vector<std::string> lines;
  ClientOptions options = server.options();
  options.log = [&](const LogLine& line) {
    const std::scoped_lock lock(mutex);
    if (line.level == LogLevel::kWarning && line.text.starts_with(kRecord)) lines.push_back(line.text);
  };
  Client client = Client::open(options).or_throw();
  Registry registry(client);
  ServiceOptions service = pay();
  service.health = {.check =
                        [results = std::string_view("ppcpccccppppwwp"), next = std::size_t{0}]() mutable {
                          const char result = results[std::min(next++, results.size() - 1)];
                          if (result == 'w') return Health::warning("slow");
                          return result == 'c' ? Health::critical("database") : Health::passing();
                        },
                    .every = 10ms,
                    .fall = 2};
  const auto self = registry.add(service).or_throw();
  const auto complete = [&] {
    const std::scoped_lock lock(mutex);
    return lines.size() >= 4;
  };
  EXPECT_TRUE(eventually(complete, 30s));
  client.close().or_throw();
  const std::scoped_lock lock(mutex);
  EXPECT_EQ(lines, (std::vector<std::string>{"/services/pay/a: health is now critical (change 1): database",
                                             "/services/pay/a: health is now passing (change 2)",
                                             "/services/pay/a: health is now warning (change 3): slow",
                                             "/services/pay/a: health is now passing (change 4)"}));
}

}  // namespace
}  // namespace conclave::registry_reports_test
