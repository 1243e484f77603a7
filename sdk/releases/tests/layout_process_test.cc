// The stored layout, against tests/golden/releases-1.
#include <fstream>

#include "releases_fixture.h"
#include "support/test_paths.h"

namespace conclave::layout_test {
namespace {

namespace layout = internal::releases;

using ReleaseLayout = testing::ReleasesFixture;

// Each line is a key, a space and the value.
ConfigMap golden_records(const std::string& name = "records.txt") {
  std::ifstream file(conclave::testing::source_path("tests/golden/releases-1/" + name));
  ConfigMap records;
  for (std::string line; std::getline(file, line);)
    records[line.substr(0, line.find(' '))] = line.substr(line.find(' ') + 1);
  return records;
}

TEST_F(ReleaseLayout, WritesTheGoldenKeysAndRecords) {
  const ConfigMap golden = golden_records();
  const layout::Keys orders("config/orders/");
  ConfigMap written;
  const auto rewrite = [&](const std::string& key, auto decode) {
    written[key] = encode(decode(golden.at(key)).or_throw());
  };
  rewrite(orders.state(), layout::decode_state);
  rewrite(orders.schema(), layout::decode_schema);
  for (const char* id : {"orders-1", "orders-2"}) rewrite(orders.instance(id), layout::decode_report);
  for (int number = 1; number <= 4; ++number) {
    rewrite(orders.release(number), layout::decode_release);
    const std::string key = orders.content(number);
    written[key] = layout::encode_content(layout::decode_content(golden.at(key)).or_throw());
  }
  EXPECT_EQ(written, golden);
}

TEST_F(ReleaseLayout, ContinuesFromTheGoldenRecords) {
  const ConfigMap first = {{"app.yaml", "name: \"café\"\n"}, {"logo", std::string("\0\xff", 2)}};
  for (const auto& [key, value] : golden_records()) (void)client.put(key, value).or_throw();
  (void)ConfigPublisher(client, {.prefix = "config/orders/"}).publish(first).or_throw();
  const ConfigReleases orders = ConfigReleases::open(client, "config/orders/").or_throw();
  const ReleaseStatus found = orders.status().or_throw();
  EXPECT_TRUE(found.drift.empty());
  EXPECT_TRUE(found.schema.value_or(ReleaseSchema{}).coerce);
  EXPECT_EQ(found.live.value_or(Release{}).rollback_of, 1);
  EXPECT_EQ(found.live.value_or(Release{}).time_ms, 1'700'000'003'000);
  EXPECT_EQ(found.adoption, (AdoptionCounts{.total = 2, .applied = 1, .rejected = 1}));
  EXPECT_EQ(orders.get(2).or_throw().release.note, "too weak");
  (void)orders.promote(4).or_throw();
  EXPECT_EQ(orders.status().or_throw().values, (ConfigMap{{"app.yaml", "name: juice\n"}}));
  EXPECT_EQ(orders.rollback(1).or_throw().release.number, 5);
  EXPECT_EQ(orders.status().or_throw().values, first);
}

TEST_F(ReleaseLayout, ReadsAndWritesTheOptionalMembers) {
  const ConfigMap golden = golden_records("optional.txt");
  const layout::Keys stored("config/billing/");
  EXPECT_EQ(encode(layout::decode_release(golden.at(stored.release(1))).or_throw()), golden.at(stored.release(1)));
  EXPECT_EQ(encode(layout::decode_schema(golden.at(stored.schema())).or_throw()), golden.at(stored.schema()));
  for (const auto& [key, value] : golden) (void)client.put(key, value).or_throw();
  const ConfigReleases billing = ConfigReleases::open(client, "config/billing/").or_throw();
  EXPECT_EQ(billing.overwritten(1).or_throw(), (ConfigMap{{"app.yaml", "name: hotfix"}}));
  expect_refusal(Code::kInvalidArgument, "line 1: name", [&] {
    return billing.publish({.set = {{"app.yaml", "name: 1.10"}}});
  });
  (void)client.del(stored.content(1) + "/", {.prefix = true}).or_throw();
  expect_refusal(Code::kDataLoss, "do not match their digest", [&] { return billing.overwritten(1); });
}

TEST_F(ReleaseLayout, SelectionIsFixedEvenAndMonotonic) {
  EXPECT_EQ(layout::bucket_of("orders-1"), 42);
  EXPECT_EQ(layout::bucket_of("web-17"), 54);
  for (int percent = 1; percent <= 100; ++percent)
    EXPECT_EQ(layout::selects({.percent = percent}, "orders-1", {}), percent > 42);
  int selected = 0;
  for (int i = 0; i < 2000; ++i) selected += layout::selects({.percent = 10}, "web-" + std::to_string(i), {}) ? 1 : 0;
  EXPECT_NEAR(selected, 200, 40);
  const layout::Selector zone_a{.labels = {{"zone", "a"}}};
  EXPECT_TRUE(layout::selects(zone_a, "orders-1", {{"rack", "1"}, {"zone", "a"}}));
  EXPECT_FALSE(layout::selects(zone_a, "orders-1", {{"zone", "b"}}));
  EXPECT_FALSE(layout::selects(zone_a, "orders-1", {}));
}

TEST_F(ReleaseLayout, RejectsMalformedRecordsAndIgnoresUnknownMembers) {
  const std::string start = R"({"version": 1, "digest": "", "previous": 0, "last": 2, "keep": 5)";
  EXPECT_EQ(layout::decode_state(start + R"(, "live": 2, "future": []})").or_throw().live, 2);
  for (const char* rest : {"", "}", R"(, "live": "2"})", R"(, "live": 3})", R"(, "live": 1, "canary": 2})"})
    EXPECT_FALSE(layout::decode_state(start + rest)) << rest;
  for (const char* value : {"1", "{}", R"({"text": 1})", R"({"base64": "*"})"})
    EXPECT_FALSE(layout::decode_content(std::string(R"({"version": 1, "values": {"a": )") + value + "}}")) << value;
}

}  // namespace
}  // namespace conclave::layout_test
