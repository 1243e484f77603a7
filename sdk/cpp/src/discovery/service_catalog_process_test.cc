#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>

#include "conclave/conclave.h"
#include "conclave/service_catalog.h"
#include "conclave/testing.h"
#include "support/test_auth.h"
#include "support/test_proxy.h"
#include "support/test_wait.h"

namespace conclave::service_catalog_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;

// Such as "pay/a pay/b! pay/c? ", where b is unusable and c has expired.
std::string describe(const std::shared_ptr<const CatalogSnapshot>& snapshot) {
  if (!snapshot) return "not loaded";
  std::string text;
  for (const auto& [name, list] : snapshot->services) {
    for (const Instance& instance : list->instances)
      text += name + "/" + instance.id + (instance.usable() ? "" : "!") + (instance.expiry_protected ? "? " : " ");
  }
  return text;
}

::testing::AssertionResult shows(const ServiceCatalog& catalog, const std::string& expected) {
  return ::testing::AssertionResult(eventually([&] { return describe(catalog.snapshot()) == expected; }, 30s))
         << describe(catalog.snapshot());
}

class Catalog : public ::testing::Test {
 protected:
  Revision put(const std::string& key, const std::string& value = "h:1", LeaseId lease = {}) const {
    return server.client().put(key, value, {.lease = lease}).or_throw().revision;
  }
  // Loads 1,100 instances of "pay". `change` runs between the two pages.
  std::shared_ptr<const CatalogSnapshot> first_load_during(const std::function<void()>& change) const {
    for (int id = 1000; id < 2100;) {
      Txn txn;
      for (int i = 0; i < 100; ++i) txn.then(op::put("team/services/pay/" + std::to_string(id++), "h:1"));
      (void)client.commit(txn).or_throw();
    }
    testing::TestProxy proxy(server.port());
    proxy.intercept(R"("revision")", [&](const auto&) { change(); });
    proxy.swallow("create_request");  // without watches, the first snapshot stays
    const auto catalog =
        ServiceCatalog::open(Client::open({.endpoints = {proxy.endpoint()}, .key_prefix = "team"}).or_throw())
            .or_throw();
    catalog.wait_ready({.timeout = 30s}).or_throw();
    return catalog.snapshot();
  }

  testing::TestServer server;
  Client client = server.client();
};

TEST_F(Catalog, FollowsRecordsAndOverridesAndSharesUnchangedLists) {
  put("/other/mail/a");
  put("/other-registry/pay/b");
  put("/service-overrides/mail/a", R"({"weight":0})");
  std::atomic<Revision> notified{};
  const auto catalog = ServiceCatalog::open(client, {.prefix = "/other",
                                                     .on_change = [&](const auto& now) { notified = now->revision; }})
                           .or_throw();
  ASSERT_TRUE(shows(catalog, "mail/a "));
  const auto mail = catalog.snapshot()->services.at("mail");
  put("/other/pay/a");
  ServiceAdmin::open(client, catalog.prefix()).or_throw().set_draining("pay", "a", true).or_throw();
  ASSERT_TRUE(shows(catalog, "mail/a pay/a! "));
  (void)client.del("/other/pay/a").or_throw();
  put("/other/bad/a", "{");
  const Revision last = put("/other/stray");
  ASSERT_TRUE(eventually([&] { return notified == last; }));
  EXPECT_FALSE(catalog.snapshot()->services.contains("pay"));
  EXPECT_EQ(catalog.snapshot()->services.at("bad")->unreadable, 1U);
  put("/other/pay/a");
  EXPECT_TRUE(shows(catalog, "mail/a pay/a! "));
  EXPECT_EQ(catalog.snapshot()->services.at("mail"), mail);
}

TEST_F(Catalog, ReadsAllPagesAtOneRevision) {
  const auto snapshot = first_load_during([&] { put("team/services/pay/late"); });
  EXPECT_TRUE(client.get("team/services/pay/late").or_throw());
  EXPECT_EQ(snapshot->services.at("pay")->instances.size(), 1100U);
}

TEST_F(Catalog, StartsOverIfThatRevisionIsCompacted) {
  const auto snapshot = first_load_during([&] { (void)client.compact(put("team/services/pay/0")).or_throw(); });
  EXPECT_EQ(snapshot->services.at("pay")->instances.size(), 1101U);
}

TEST_F(Catalog, ServesThroughAnOutageAndKeepsWhatExpiredMeanwhile) {
  const auto session = Session::open(client, {.ttl = 600s}).or_throw();
  put("/services/pay/a", "h:1", session.lease());
  const auto catalog = ServiceCatalog::open(client).or_throw();
  ASSERT_TRUE(shows(catalog, "pay/a "));
  server.kill();
  const auto unloaded = ServiceCatalog::open(client).or_throw();
  ASSERT_TRUE(eventually([&] { return catalog.staleness() > 3500ms; }, 30s));
  EXPECT_TRUE(shows(catalog, "pay/a "));
  EXPECT_TRUE(shows(unloaded, "not loaded"));
  EXPECT_EQ(unloaded.staleness(), std::chrono::milliseconds::max());

  server.start();
  testing::revoke(server.client(), session.lease());
  ASSERT_TRUE(shows(catalog, "pay/a? "));
  EXPECT_TRUE(eventually([&] { return catalog.staleness() == 0ms && unloaded.staleness() == 0ms; }, 30s));
  testing::Clock::advance(20s);
  EXPECT_TRUE(shows(catalog, ""));
}

TEST_F(Catalog, FollowsARestore) {
  put("/services/mail/a");
  server.kill();
  server.back_up();
  server.start();
  for (int i = 0; i < 10; ++i) put("/service-overrides/mail/a", R"({"draining":true})");
  const auto session = Session::open(client, {.ttl = 600s}).or_throw();
  put("/services/pay/a", "h:1", session.lease());
  const Revision last = put("/services/static/a");
  const auto catalog = ServiceCatalog::open(client).or_throw();
  ASSERT_TRUE(shows(catalog, "mail/a! pay/a static/a "));
  server.kill();
  server.restore();
  server.start();
  ASSERT_TRUE(shows(catalog, "mail/a pay/a? "));
  EXPECT_LT(catalog.snapshot()->revision, last);
  EXPECT_EQ(catalog.snapshot()->resets, 1U);
  EXPECT_EQ(catalog.snapshot()->services.at("mail")->resets, 1U);
}

TEST_F(Catalog, SyncShowsEachChangeWhileOtherKeysOrRecordsChange) {
  const auto catalog = ServiceCatalog::open(client).or_throw();
  const auto synced = [&] {
    catalog.sync({.timeout = 30s}).or_throw();
    return describe(catalog.snapshot());
  };
  for (const char* busy : {"elsewhere", "/services/stray"}) {
    const std::jthread churn([&](const std::stop_token& stop) {
      while (!stop.stop_requested()) EXPECT_TRUE(client.put(busy, "") && client.del(busy));
    });
    for (int round = 0; round < 5; ++round) {
      put("/services/pay/a");
      ASSERT_EQ(synced(), "pay/a ");
      put("/service-overrides/pay/a", R"({"weight":0})");
      ASSERT_EQ(synced(), "pay/a! ");
      ASSERT_TRUE(client.del("/service-overrides/pay/a"));
      ASSERT_EQ(synced(), "pay/a ");
      ASSERT_TRUE(client.del("/services/pay/a"));
      ASSERT_EQ(synced(), "");
    }
  }
}

TEST_F(Catalog, SyncTimesOutIfAChangeDoesNotArrive) {
  testing::TestProxy proxy(server.port());
  proxy.swallow("create_request");
  for (const char* key : {"/services/pay/a", "/service-overrides/pay/a"}) {
    const auto catalog = ServiceCatalog::open(Client::open({.endpoints = {proxy.endpoint()}}).or_throw()).or_throw();
    catalog.sync({.timeout = 30s}).or_throw();
    put(key);
    const Status synced = catalog.sync({.timeout = 200ms});
    ASSERT_FALSE(synced);
    EXPECT_EQ(synced.error().code, Code::kDeadlineExceeded);
  }
}

TEST(CatalogAccess, DoesNotLoadWithoutTheOverrides) {
  const testing::AuthServer auth;
  testing::add_user(auth.root, "app", {{AuthAccess::kRead, AuthRange::prefix("/other/")}});
  const auto catalog =
      ServiceCatalog::open(Client::open(auth.options("app")).or_throw(), {.prefix = "/other/"}).or_throw();
  EXPECT_TRUE(eventually([&] {
    const Status ready = catalog.wait_ready({.timeout = 10ms});
    return !ready && ready.error().message.find("/service-overrides/") != std::string::npos;
  }));
  auth.admin.grant_permission("app", {AuthAccess::kRead, AuthRange::prefix("/service-overrides/")}).or_throw();
  EXPECT_TRUE(shows(catalog, ""));
  EXPECT_TRUE(catalog.sync());
}

}  // namespace
}  // namespace conclave::service_catalog_test
