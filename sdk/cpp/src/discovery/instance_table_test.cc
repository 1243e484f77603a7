#include "discovery/instance_table.h"

#include <gtest/gtest.h>

namespace conclave {
namespace {

using namespace std::chrono_literals;
using internal::InstanceTable;
using internal::kNever;
using internal::TimePoint;

constexpr TimePoint kStart{std::chrono::hours(1)};

KeyValue record(const std::string& id, const std::string& more = "") {
  KeyValue kv;
  kv.key = "/services/pay/" + id;
  kv.lease = LeaseId{1};
  kv.value = R"({"v":1,"id":")" + id + R"(","service":"pay","address":"h","port":1)" + more + "}";
  return kv;
}

KeyValue wanted(const std::string& id, const std::string& value) {
  KeyValue kv;
  kv.key = "/service-overrides/pay/" + id;
  kv.value = value;
  return kv;
}

std::vector<KeyValue> records(const std::string& ids) {  // one letter each
  std::vector<KeyValue> all;
  for (const char id : ids) all.push_back(record(std::string(1, id)));
  return all;
}

std::vector<Event> events(EventType type, const std::vector<KeyValue>& all) {
  std::vector<Event> result;
  for (const KeyValue& kv : all) {
    Event event;
    event.type = type;
    event.kv = kv;
    result.push_back(event);
  }
  return result;
}

// The ids; those that expired and are kept in upper case.
std::string seen(InstanceTable& table, TimePoint now = kStart) {
  std::string ids;
  for (const Instance& instance : table.visible(now))
    ids += instance.expiry_protected ? static_cast<char>(std::toupper(instance.id[0])) : instance.id[0];
  return ids;
}

TEST(InstanceTable, KeepsThemWithoutALimit) {
  InstanceTable table("pay", {.keep_for = std::chrono::milliseconds::max()});
  table.set_records(records("abcdef"), kStart);
  table.apply_records(events(EventType::kDelete, records("abcd")), kStart + 1s);
  EXPECT_EQ(seen(table, kStart + 24h), "ABCDef");
}

TEST(InstanceTable, KeepsThoseThatExpireTogetherForAWhile) {
  InstanceTable table("pay", {});
  table.set_records(records("abcdef"), kStart);
  table.apply_records(events(EventType::kDelete, records("abc")), kStart + 1s);
  EXPECT_EQ(seen(table, kStart + 1s), "def");  // half is not more than half
  table.apply_records(events(EventType::kDelete, records("d")), kStart + 9s);
  EXPECT_EQ(seen(table, kStart + 9s), "ABCDef");
  EXPECT_EQ(table.take_complaints().size(), 1u);
  table.apply_records(events(EventType::kPut, records("b")), kStart + 20s);  // it is back
  EXPECT_EQ(seen(table, kStart + 60s), "AbCDef");
  EXPECT_EQ(table.next_change(), kStart + 61s);
  EXPECT_EQ(seen(table, kStart + 61s), "bDef");
  EXPECT_EQ(seen(table, kStart + 69s), "bef");
  EXPECT_EQ(table.next_change(), kNever);
}

TEST(InstanceTable, KeepsTheSurvivorOfAMassExpiryIfItExpiresLater) {
  InstanceTable table("pay", {});
  table.set_records(records("abcd"), kStart);
  table.apply_records(events(EventType::kDelete, records("abc")), kStart);
  table.apply_records(events(EventType::kDelete, records("d")), kStart + 30s);
  EXPECT_EQ(seen(table, kStart + 30s), "ABCD");
  EXPECT_EQ(seen(table, kStart + 60s), "D");
}

TEST(InstanceTable, ProtectsNeitherWhatWasDrainedNorShortListsNorSlowLosses) {
  InstanceTable table("pay", {});
  table.set_records(records("abcd"), kStart);
  std::vector<KeyValue> draining;
  for (const char* id : {"a", "b", "c"}) draining.push_back(record(id, R"(,"draining":true)"));
  table.apply_records(events(EventType::kPut, draining), kStart);
  table.apply_records(events(EventType::kDelete, draining), kStart);
  EXPECT_EQ(seen(table), "d");

  InstanceTable small("pay", {});
  small.set_records(records("abc"), kStart);
  small.apply_records(events(EventType::kDelete, records("abc")), kStart);
  EXPECT_EQ(seen(small), "");

  InstanceTable slow("pay", {});
  slow.set_records(records("abcde"), kStart);
  auto now = kStart;
  for (const char* id : {"a", "b", "c", "d"}) slow.apply_records(events(EventType::kDelete, records(id)), now += 10s);
  EXPECT_EQ(seen(slow, now), "e");

  InstanceTable off("pay", {.share = 1});
  off.set_records(records("abcd"), kStart);
  off.set_records({}, kStart);
  EXPECT_EQ(seen(off), "");
}

TEST(InstanceTable, AListThatCameBackEmptyIsAnExpiryToo) {
  InstanceTable table("pay", {.keep_for = 5s});
  table.set_records(records("abcd"), kStart);
  const auto copied = table.visible(kStart);
  table.set_records({}, kStart);
  EXPECT_EQ(seen(table), "ABCD");
  EXPECT_EQ(seen(table, kStart + 5s), "");
  // But a copy on disk may be from long ago.
  InstanceTable copy("pay", {});
  copy.set_copy(copied);
  EXPECT_EQ(seen(copy), "abcd");
  copy.set_records({}, kStart);
  EXPECT_EQ(seen(copy), "");
}

TEST(InstanceTable, KeepsASingleInstanceForABoundedTimeAfterAnOutage) {
  for (const bool relisted : {false, true}) {
    InstanceTable table("pay", {});
    table.set_records(records("a"), kStart);
    table.note_outage({kStart + 1s, kStart + 30s});
    // Neither an unchanged list nor a replayed write shows that the instance has recovered.
    if (relisted) table.set_records(records("a"), kStart + 30s);
    if (!relisted) table.apply_records(events(EventType::kPut, records("a")), kStart + 35s);
    table.apply_records(events(EventType::kDelete, records("a")), kStart + 35s);
    EXPECT_EQ(seen(table, kStart + 49s), "A");
    EXPECT_EQ(table.next_change(), kStart + 50s);
    table.note_outage({kStart + 40s, kStart + 49s});
    EXPECT_EQ(seen(table, kStart + 50s), "");
    EXPECT_EQ(table.next_change(), kNever);
  }
}

TEST(InstanceTable, AnOutageProtectsOnlyTheExpiriesThatItCanExplain) {
  InstanceTable table("pay", {});
  auto all = records("abcdevwxyz");
  all[0].lease = {};
  table.set_records(all, kStart);
  table.note_outage({kStart + 1s, kStart + 30s});
  table.apply_records(events(EventType::kPut, records("b")), kStart + 31s);
  table.apply_records(events(EventType::kPut, {record("c", R"(,"draining":true)")}), kStart + 41s);
  table.apply_records(events(EventType::kDelete, records("abcd")), kStart + 41s);
  EXPECT_EQ(seen(table, kStart + 41s), "Devwxyz");
  table.apply_records(events(EventType::kDelete, records("e")), kStart + 50s);
  EXPECT_EQ(seen(table, kStart + 50s), "vwxyz");
  EXPECT_EQ(table.next_change(), kNever);
}

TEST(InstanceTable, AnEmptyListAfterAnOutageKeepsTheCachedInstancesUnlessProtectionIsOff) {
  for (const double share : {0.5, 1.0}) {
    InstanceTable table("pay", {.share = share, .keep_for = 5s});
    table.set_copy({{.id = "a", .service = "pay"}});
    table.note_outage({kStart - 5s, kStart});
    table.set_records({}, kStart);
    EXPECT_EQ(seen(table), share < 1 ? "A" : "");
    EXPECT_EQ(seen(table, kStart + 5s), "");
  }
}

TEST(InstanceTable, AnInstanceOfUnknownHealthIsUsableOnlyWhileNoOtherIs) {
  InstanceTable table("pay", {});
  const auto usable_after = [&](EventType type, const std::vector<KeyValue>& changed) {
    table.apply_records(events(type, changed), kStart);
    std::string ids;
    for (const auto list = table.publish({}, kStart); const Instance& one : list->instances)
      ids += one.usable() ? one.id : "";
    return ids;
  };
  table.set_records(records("abcd"), kStart);
  EXPECT_EQ(usable_after(EventType::kDelete, records("abc")), "d");
  EXPECT_EQ(usable_after(EventType::kPut, {record("e", R"(,"health_unknown":true)")}), "d");
  EXPECT_EQ(usable_after(EventType::kPut, {record("d", R"(,"health":{"level":"critical"})")}), "abce");
  EXPECT_EQ(usable_after(EventType::kPut, records("b")), "b");
  table.set_overrides({wanted("b", R"({"weight":0})"), wanted("c", R"({"draining":true})")});
  EXPECT_EQ(usable_after(EventType::kDelete, records("d")), "ae");
}

TEST(InstanceTable, ReportsAsLostOnlyWhatWouldHaveDrainedBeforeAShutdown) {
  InstanceTable table("pay", {.share = 1});
  const std::string started = R"(,"start":"s")";
  std::vector all{record("static", started), record("foreign"), record("crashed", started), record("stopped", started),
                  record("drained", started)};
  all[0].lease = {};
  table.set_records(all, kStart);
  table.set_overrides({wanted("drained", R"({"draining":true})")});
  auto changes = events(EventType::kPut, {record("stopped", started + R"(,"draining":true)")});
  std::ranges::copy(events(EventType::kDelete, all), std::back_inserter(changes));
  std::string lost;
  table.apply_records(changes, kStart, [&](const Instance& instance) { lost += instance.id; });
  EXPECT_EQ(lost, "crashed");
}

TEST(InstanceTable, LaysTheOperatorsWordOverTheInstances) {
  InstanceTable table("pay", {});
  table.set_overrides(
      {wanted("a", R"({"weight":5,"metadata":{"x":"1"},"other":[]})"), wanted("b", R"({"weight":-1})")});
  table.set_records({record("a", R"(,"metadata":{"x":"0","y":"0"},"zone":"eu")"), record("b")}, kStart);
  auto all = table.visible(kStart);
  EXPECT_EQ(all[0].weight, 5);
  EXPECT_EQ(all[0].metadata, (std::map<std::string, std::string>{{"x", "1"}, {"y", "0"}}));
  EXPECT_EQ(all[0].zone, "eu");
  EXPECT_EQ(all[1].weight, 100);
  EXPECT_EQ(table.take_complaints().size(), 1u);

  table.apply_overrides(events(EventType::kPut, {wanted("a", R"({"draining":true,"health":{"level":"critical"}})")}));
  table.apply_records(events(EventType::kPut, {record("a", R"(,"health":{"level":"warning","reason":"slow"})")}),
                      kStart);
  all = table.visible(kStart);
  EXPECT_EQ(all[0].weight, 100);
  EXPECT_TRUE(all[0].draining);
  EXPECT_EQ(all[0].health, Health::critical(""));
  table.apply_overrides(events(EventType::kDelete, {wanted("a", "")}));
  EXPECT_EQ(table.visible(kStart)[0].health, Health::warning("slow"));
}

TEST(InstanceTable, ARecordThatCannotBeReadChangesNothing) {
  InstanceTable table("pay", {});
  table.set_records(records("ab"), kStart);
  KeyValue broken = record("a");
  broken.value = R"({"v":2})";
  table.apply_records(events(EventType::kPut, {broken}), kStart);
  EXPECT_EQ(seen(table), "ab");
  EXPECT_EQ(table.unreadable(), 1u);
  table.set_records({broken, record("b")}, kStart);
  EXPECT_EQ(seen(table), "ab");
  EXPECT_EQ(table.take_complaints().size(), 1u);
  table.apply_records(events(EventType::kDelete, {broken}), kStart);
  EXPECT_EQ(seen(table), "b");
  EXPECT_EQ(table.unreadable(), 0u);
}

}  // namespace
}  // namespace conclave
