#include "discovery/record.h"

#include <gtest/gtest.h>

#include <random>

#include "conclave/service_admin.h"
#include "conclave/text.h"
#include "discovery/health_filter.h"

namespace conclave {
namespace {

using internal::decode_record;
using internal::encode_record;
using internal::HealthFilter;

Instance orders() {
  return {.id = "orders-7f3a",
          .service = "orders",
          .address = "10.0.0.7",
          .port = 8080,
          .version = "2.3.1",
          .zone = "eu-1a",
          .metadata = {{"protocol", "http"}},
          .start = "9f0c6a1be27d4410",
          .started_ms = 1790000000000};
}

TEST(Record, IsWrittenAsDocumented) {
  EXPECT_EQ(encode_record(orders()),
            R"({"v":1,"id":"orders-7f3a","service":"orders","address":"10.0.0.7","port":8080,"version":"2.3.1",)"
            R"("zone":"eu-1a","weight":100,"metadata":{"protocol":"http"},"health":{"level":"passing","reason":""},)"
            R"("draining":false,"start":"9f0c6a1be27d4410","started_ms":1790000000000,)"
            R"("Addr":"10.0.0.7:8080","Metadata":null})");
  EXPECT_EQ(internal::record_key(orders()), "/services/orders/orders-7f3a");
}

TEST(Record, IsReadAsWritten) {
  Instance instance = orders();
  instance.health = Health::warning("disk \"90\" %\n");
  instance.draining = true;
  instance.weight = 0;
  EXPECT_EQ(encode_record(decode_record("/services/orders/orders-7f3a", encode_record(instance)).or_throw()),
            encode_record(instance));
}

TEST(Record, NeedsOnlyItsRequiredMembersAndIgnoresUnknownOnes) {
  const auto instance =
      decode_record(R"({"v":1,"id":"a","service":"s","address":"h","port":1,"colour":{"x":[1]}})").or_throw();
  EXPECT_EQ(instance.weight, 100);
  EXPECT_EQ(instance.health, Health::passing());
  EXPECT_TRUE(instance.usable());
}

TEST(Record, RefusesWhatItCannotRead) {
  for (const char* text :
       {"", "[]", "{", R"({"v":2,"id":"a","service":"s","address":"h","port":1})",
        R"({"v":1,"service":"s","address":"h","port":1})", R"({"v":1,"id":"a","service":"s","address":"h"})",
        R"({"v":1,"id":"a","service":"s","address":"h","port":0})",
        R"({"v":1,"id":"a","service":"s","address":"h","port":65536})",
        R"({"v":1,"id":7,"service":"s","address":"h","port":1})",
        R"({"v":1,"id":"a","service":"s","address":"h","port":1,"weight":-1})",
        R"({"v":1,"id":"a","service":"s","address":"h","port":1,"weight":65536})",
        R"({"v":1,"id":"a","service":"s","address":"h","port":1,"health":{"level":"fine"}})",
        R"({"v":1,"id":"a","service":"s","address":"h","port":1,"metadata":{"n":1}})",
        R"({"v":1,"id":"a","service":"s","address":"h","port":1,"draining":"yes"})"})
    EXPECT_FALSE(decode_record(text)) << text;
  EXPECT_FALSE(decode_record("/services/orders/other", encode_record(orders())));
}

TEST(Record, HostPortPutsIpv6InBrackets) {
  EXPECT_EQ(orders().host_port(), "10.0.0.7:8080");
  EXPECT_EQ((Instance{.address = "fd00::7", .port = 80}).host_port(), "[fd00::7]:80");
}

constexpr const char* kNodeKey = "/services/user-api/node1";

TEST(Record, ReadsAddressesAsOtherProgramsWriteThem) {
  const std::pair<const char*, const char*> cases[] = {
      {"192.168.1.100:8080", "192.168.1.100:8080"},
      {" 192.168.1.100:8080\r\n", "192.168.1.100:8080"},
      {"\xEF\xBB\xBFuser_api.internal.:80\xC2\xA0", "user_api.internal.:80"},
      {"[fd00::7]:8080", "[fd00::7]:8080"},
      {"[fe80::1%eth0]:1", "[fe80::1%eth0]:1"},
      {"HTTP://node1:8080/", "node1:8080"},
      {"https://node1", "node1:443"},
      {R"("10.0.0.7:8080")", "10.0.0.7:8080"},
      {R"({"Op":0,"Addr":"10.0.0.7:8080","Metadata":null})", "10.0.0.7:8080"},
      {R"({"address":"10.0.0.7","port":8080})", "10.0.0.7:8080"},
      {R"({"address":"10.0.0.7:8080","port":8080.0})", "10.0.0.7:8080"},
      {R"({"Host":"fd00::7","Port":"8080"})", "[fd00::7]:8080"},
      {R"({"id":"uuid","service":"users","host":"","ip":"10.0.0.7","port":8080})", "10.0.0.7:8080"},
      {R"({"v":1,"address":"10.0.0.7","port":8080})", "10.0.0.7:8080"},
      {R"({"v":1,"id":"node1","service":"user-api","address":"[fd00::7]","port":8080})", "[fd00::7]:8080"},
      // Release 0.1 wrote these two.
      {R"({"v":1,"id":"node1","service":"user-api","address":"10.0.0.7:8080","port":8080})", "10.0.0.7:8080"},
      {R"({"v":1,"id":"node1","service":"user-api","address":"0.0.0.0","port":8080})", "0.0.0.0:8080"},
  };
  for (const auto& [value, host_port] : cases) {
    const auto instance = decode_record(kNodeKey, value);
    ASSERT_TRUE(instance) << value << ": " << instance.error().message;
    EXPECT_EQ(instance->host_port(), host_port) << value;
    EXPECT_EQ(internal::record_key(*instance), kNodeKey) << value;
    EXPECT_TRUE(instance->usable()) << value;
  }
  EXPECT_EQ(decode_record("/services/pay/10.0.0.7:80", "10.0.0.7:80").or_throw().id, "10.0.0.7:80");
}

TEST(Record, ReadsTheOptionalFieldsOfOtherPrograms) {
  const Instance instance = decode_record(kNodeKey, R"({"Addr":"grpc://h:1","Weight":"5","Version":2,"Zone":"a",
      "Health":"Warning","Metadata":{"canary":true,"tags":["x"],"none":null}})")
                                .or_throw();
  EXPECT_EQ(instance.weight, 5);
  EXPECT_EQ(instance.version, "2");
  EXPECT_EQ(instance.zone, "a");
  EXPECT_EQ(instance.health.level, HealthLevel::kWarning);
  EXPECT_EQ(instance.metadata,
            (std::map<std::string, std::string>{{"canary", "true"}, {"scheme", "grpc"}, {"tags", R"(["x"])"}}));
  EXPECT_EQ(decode_record(kNodeKey, R"({"Addr":"h:1","Metadata":"m"})").or_throw().metadata.at("value"), "m");
  EXPECT_TRUE(decode_record(kNodeKey, R"({"Op":1,"Addr":"h:1"})").or_throw().draining);
}

TEST(Record, NamesTheCauseOfARejection) {
  const std::pair<const char*, const char*> cases[] = {
      {" \n", "the value is empty"},
      {"h\xFF:80", "not UTF-8"},
      {"node1", "the port is missing"},
      {"fd00::7:8080", "write [address]:port"},
      {":8080", "the host is missing"},
      {"0.0.0.0:8080", "wildcard"},
      {"[::]:8080", "wildcard"},
      {"h:0", "1 to 65535"},
      {"h:65536", "1 to 65535"},
      {"12:30", "not a host name"},
      {"10.0.0.256:80", "not a host name"},
      {"a:80,b:80", "not a host name"},
      {"http://h:80/api", "path"},
      {"redis://:secret@h:80", "'...@h:80'"},
      {R"({"name":"x"})", "address: missing"},
      {R"({"address":"h:1","port":2})", "another port"},
      {R"({"address":"h","port":80.5})", "port: not an integer from 1 to 65535"},
      {R"({"address":"h:1","weight":"heavy"})", "weight"},
      {R"({"v":2,"address":"h","port":1})", "v: not the integer 1"},
      {R"({"v":1,"address":"h:2","port":1})", "address"},
  };
  for (const auto& [value, cause] : cases) {
    const auto instance = decode_record(kNodeKey, value);
    ASSERT_FALSE(instance) << value;
    EXPECT_NE(instance.error().message.find(cause), std::string::npos) << instance.error().message;
  }
  for (const char* key : {"/services/pay/", "/services/pay/config/db", "/services/pay/\xFF"})
    EXPECT_FALSE(decode_record(key, "h:1")) << key;
}

TEST(Record, OverrideMayStartWithAByteOrderMark) {
  Instance instance = orders();
  internal::Override::decode("\xEF\xBB\xBF{\"weight\": 3}\r\n").or_throw().lay_over(instance);
  EXPECT_EQ(instance.weight, 3);
}

// Every format of an address reads as that address. A corrupted value is rejected, or survives the cache file's format.
TEST(RecordProperty, FormatsAgreeAndAcceptedValuesRoundTrip) {
  std::mt19937 random(16);
  const auto below = [&](std::size_t limit) { return random() % limit; };
  const auto number = [&](std::size_t limit) { return std::to_string(1 + below(limit)); };
  const char* const padding[] = {"", " ", "\n", "\r\n", "\t", "\xEF\xBB\xBF"};
  int accepted_after_corruption = 0;
  for (int round = 0; round < 100; ++round) {
    const std::string hosts[] = {"10." + number(255) + ".0." + number(255), "fd00::" + number(9999),
                                 "node-" + number(99) + ".example"};
    Instance expected = orders();
    expected.address = hosts[below(std::size(hosts))];
    expected.port = static_cast<std::uint16_t>(1 + below(65535));
    const std::string key = internal::record_key(expected);
    const std::string host_port = expected.host_port();
    for (const std::string& format :
         {host_port, "http://" + host_port, R"({"Op":0,"Addr":")" + host_port + R"("})", encode_record(expected),
          R"({"address":")" + expected.address + R"(","port":)" + std::to_string(expected.port) + "}"}) {
      std::string value = padding[below(std::size(padding))] + format + padding[below(std::size(padding))];
      const auto instance = decode_record(key, value);
      ASSERT_TRUE(instance) << value << ": " << instance.error().message;
      ASSERT_EQ(instance->host_port(), host_port) << value;

      const std::size_t position = below(value.size());
      value[position] = static_cast<char>(below(256));
      const auto corrupted = decode_record(key, value);
      if (!corrupted) continue;
      ++accepted_after_corruption;
      const std::string encoded = encode_record(*corrupted);
      ASSERT_EQ(encode_record(decode_record(key, encoded).or_throw()), encoded) << value;
    }
  }
  EXPECT_GT(accepted_after_corruption, 20);
}

TEST(InstanceFilter, NeedsAllConditions) {
  const auto matches = [](const InstanceFilter& filter) { return filter.matches(orders()); };
  for (const char* version : {"", "*", "2.*", "2.3.1"}) EXPECT_TRUE(matches({.version = version})) << version;
  for (const char* version : {"2", "2.3.10", "3.*"}) EXPECT_FALSE(matches({.version = version})) << version;
  EXPECT_TRUE(matches({.version = "2.*", .metadata = {{"protocol", "http"}}}));
  EXPECT_FALSE(matches({.version = "2.*", .metadata = {{"protocol", "grpc"}}}));
  EXPECT_FALSE(matches({.metadata = {{"protocol", "http"}, {"canary", ""}}}));
}

TEST(Record, NamesHaveNoSlash) {
  EXPECT_TRUE(internal::valid_name("pay-eu.2_x"));
  for (const char* name : {"", "-a", "a/b", "a b", "ä"}) EXPECT_FALSE(internal::valid_name(name)) << name;
  EXPECT_TRUE(internal::valid_name(std::string(128, 'a')));
  EXPECT_FALSE(internal::valid_name(std::string(129, 'a')));
}

TEST(Record, KnowsUtf8) {
  for (const char* text : {"", "abc", "\xC3\xA4", "\xE2\x82\xAC", "\xF0\x9F\x98\x80"})
    EXPECT_TRUE(is_utf8(text)) << text;
  for (const char* text :
       {"\x80", "\xC3", "\xC0\xAF", "\xE0\x80\x80", "\xED\xA0\x80", "\xF4\x90\x80\x80", "\xFF", "a\xE2\x82"})
    EXPECT_FALSE(is_utf8(text)) << text;
}

TEST(HealthFilter, TakesTheFirstAnswerAtOnceAndThenWaitsForARow) {
  HealthFilter filter(3, 2);
  EXPECT_EQ(filter.observe(Health::passing()), Health::passing());
  const Health bad = Health::critical("database");
  EXPECT_FALSE(filter.observe(bad));
  EXPECT_FALSE(filter.observe(bad));
  EXPECT_FALSE(filter.observe(Health::passing()));  // the row is broken
  EXPECT_FALSE(filter.observe(bad));
  EXPECT_FALSE(filter.observe(bad));
  EXPECT_EQ(filter.observe(bad), bad);
  EXPECT_FALSE(filter.observe(Health::passing()));
  EXPECT_EQ(filter.observe(Health::passing()), Health::passing());
}

TEST(HealthFilter, OfARowTheLevelNearestToThePresentOneWins) {
  HealthFilter filter(3, 1);
  (void)filter.observe(Health::passing());
  (void)filter.observe(Health::critical("a"));
  (void)filter.observe(Health::warning("b"));
  EXPECT_EQ(filter.observe(Health::critical("c")), Health::warning("b"));
  EXPECT_EQ(filter.observe(Health::passing()), Health::passing());
}

TEST(Record, StructuredBindingsKeepTheirReleasedFields) {
  auto [name, instances, unreadable] = ServiceInstances{"orders", {{.port = 80, .expiry_protected = true}}, 2};
  const auto& [id, service, address, port, version, zone, weight, metadata, health, draining, start, ms, kept] =
      instances.at(0);
  EXPECT_EQ(std::tuple(name, unreadable, port, kept), std::tuple("orders", 2U, 80, true));
}

}  // namespace
}  // namespace conclave
