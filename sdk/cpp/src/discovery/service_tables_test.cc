#include "discovery/service_tables.h"

#include <gtest/gtest.h>

namespace conclave::service_tables_test {
namespace {

using namespace std::chrono_literals;
using enum internal::RegistryKeys;

KeyValue leased(const std::string& key, const std::string& value = "h:1") {
  KeyValue kv;
  kv.key = key;
  kv.value = value;
  kv.lease = LeaseId{1};
  return kv;
}

class ServiceTables : public ::testing::Test {
 protected:
  const auto& publish() {
    snapshot = tables.publish(snapshot, {}, 0, now);
    return snapshot.services;
  }

  internal::ServiceTables tables{"/services/", {}};
  internal::TimePoint now{1h};
  CatalogSnapshot snapshot;
};

TEST_F(ServiceTables, AReloadRebuildsOnlyChangedLists) {
  const auto load = [&](const std::string& value, const std::string& weight) {
    tables.set(kRecords,
               {leased("/services/a-b/1", value), leased("/services/a/1"), leased("/services/a/2", ""),
                leased("/services/c/1"), leased("/services/stray")},
               now);
    tables.set(kOverrides,
               {leased("/service-overrides/a/1", R"({"weight":1})"), leased("/service-overrides/c/1", weight)}, now);
    return publish();
  };
  const auto before = load("h:1", R"({"weight":1})");
  const auto after = load("h:2", "{}");  // at the same revisions, as after a restore
  EXPECT_EQ(after.size(), 3U);
  EXPECT_EQ(after.at("a"), before.at("a"));
  EXPECT_EQ(after.at("a-b")->instances.at(0).port, 2);
  EXPECT_EQ(after.at("c")->instances.at(0).weight, 100);
}

TEST_F(ServiceTables, FreesReplacedListsAndVanishedServices) {
  tables.set(kRecords, {leased("/services/a/1"), leased("/services/a/2"), leased("/services/a/3")}, now);
  const std::weak_ptr<const InstanceList> first = publish().at("a");
  tables.set(kOverrides, {leased("/service-overrides/a/1", R"({"weight":1})")}, now);
  tables.apply(kRecords, {{EventType::kDelete, leased("/services/a/2")}}, now);
  publish();
  EXPECT_TRUE(first.expired());

  tables.set(kRecords, {}, now);
  tables.set(kOverrides, {}, now);
  EXPECT_TRUE(publish().empty());
  ASSERT_EQ(tables.next_publish(), now += 10s);
  publish();
  EXPECT_EQ(tables.size(), 0U);
  EXPECT_EQ(tables.next_publish(), internal::kNever);
}

TEST_F(ServiceTables, ProtectsALargeServiceThatExpiresOneByOne) {
  for (const EventType type : {EventType::kPut, EventType::kDelete}) {
    for (int i = 0; i < 1000; ++i) tables.apply(kRecords, {{type, leased("/services/a/" + std::to_string(i))}}, now);
    EXPECT_EQ(publish().at("a")->instances.size(), 1000U);
  }
  ASSERT_EQ(tables.next_publish(), now += 60s);
  tables.set(kRecords, {}, now);  // must not hide the end of the protection
  EXPECT_TRUE(publish().empty());
  EXPECT_EQ(tables.size(), 0U);
}

TEST_F(ServiceTables, KeepsAnotherFrameworksInstancesOnlyAfterAnOutage) {
  internal::ServiceTables other("/other/", {});
  const auto kept_after_deletion = [&](const std::string& service, const std::string& value, bool outage) {
    for (const EventType type : {EventType::kPut, EventType::kDelete}) {
      now += 5s;
      if (outage && type == EventType::kDelete) other.note_outage({now - 4s, now});
      for (const char* id : {"/1", "/2", "/3", "/4"})
        other.apply(kRecords, {{type, leased("/other/" + service + id, value)}}, now);
    }
    snapshot = other.publish(snapshot, {}, 0, now);
    return snapshot.services.contains(service);
  };
  EXPECT_FALSE(kept_after_deletion("kratos", R"({"endpoints":["grpc://h:1"]})", false));
  EXPECT_TRUE(kept_after_deletion("sdk", R"({"v":1,"address":"h","port":1,"start":"9f"})", false));
  EXPECT_TRUE(kept_after_deletion("cut-off", "h:1", true));
}

}  // namespace
}  // namespace conclave::service_tables_test
