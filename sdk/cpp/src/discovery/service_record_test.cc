#include "conclave/service_record.h"

#include <gtest/gtest.h>

namespace conclave::service_record_test {
namespace {

using Metadata = std::map<std::string, std::string>;

Result<Instance> decode(const std::string& value) { return decode_service_record("/services/pay/a", value); }

TEST(ServiceRecord, HasAddrOnlyWhileUsable) {
  const auto has_addr = [](const std::string& fields, const std::string& override_value) {
    const Instance instance = decode(R"({"addr":"h:1",)" + fields + "}").or_throw();
    return encode_service_record(instance, override_value).or_throw().find(R"("Addr":"h:1")") != std::string::npos;
  };
  for (const std::string field : {R"("weight":0)", R"("draining":true)", R"("health":{"level":"critical"})"}) {
    EXPECT_FALSE(has_addr(field, ""));
    EXPECT_FALSE(has_addr(R"("weight":1)", "{" + field + "}"));
  }
  EXPECT_TRUE(has_addr(R"("weight":0)", R"({"weight":1})"));
  EXPECT_TRUE(has_addr(R"("health":"warning")", R"({"weight":0,"draining":"invalid"})"));
}

TEST(ServiceRecord, ValidatesIdsAndTags) {
  Instance instance = decode("h:1").or_throw();
  for (const std::string& id : std::vector<std::string>{"", "a/b", "a\n", "\xff", std::string(257, 'a')}) {
    instance.id = id;
    EXPECT_FALSE(encode_service_record(instance)) << id;
  }
  instance.id = "café:80";
  EXPECT_TRUE(decode_service_record(service_record_key(instance), encode_service_record(instance).or_throw()));
  instance.tags.resize(30000);
  EXPECT_FALSE(encode_service_record(instance));
}

TEST(ServiceRecord, StaysReadableWithFieldsThatEarlierReleasesIgnored) {
  for (const std::string field : {R"("tags":"a")", R"("tags":[1])", R"("nodes":[])", R"("endpoints":["http://x"])"}) {
    for (const char* head : {R"({"v":1,"address":"h","port":1,)", R"({"addr":"h:1",)"})
      EXPECT_EQ(decode(head + field + "}").or_throw().host_port(), "h:1");
  }
}

TEST(ServiceRecord, ReadsKratos) {
  const Instance both = decode(R"({"id":"a","name":"pay","version":"v1","metadata":{"weight":"10"},)"
                               R"("endpoints":["grpc://h:9000","http://h:8000?isSecure=false"]})")
                            .or_throw();
  EXPECT_EQ(both.host_port(), "h:8000");
  EXPECT_EQ(both.version, "v1");
  EXPECT_EQ(both.weight, 10);
  EXPECT_EQ(both.metadata, (Metadata{{"endpoint_grpc", "grpc://h:9000"},
                                     {"endpoint_http", "http://h:8000"},
                                     {"scheme", "http"},
                                     {"weight", "10"}}));
  const Instance tls =
      decode(R"({"metadata":{"weight":"x"},"endpoints":["unix:///a","grpc://[fd00::7]:9?isSecure=true"]})").or_throw();
  EXPECT_EQ(tls.host_port(), "[fd00::7]:9");
  EXPECT_EQ(tls.metadata.at("scheme"), "grpcs");
  EXPECT_EQ(tls.weight, 100);
}

TEST(ServiceRecord, ReadsGoMicro) {
  const Instance instance = decode(R"({"name":"pay","version":"latest","metadata":{"a":"1","b":"1"},)"
                                   R"("endpoints":[{"name":"Pay.Charge"}],)"
                                   R"("nodes":[{"id":"a","address":"h:1","metadata":{"b":"2"}}]})")
                                .or_throw();
  EXPECT_EQ(instance.host_port(), "h:1");
  EXPECT_EQ(instance.version, "latest");
  EXPECT_EQ(instance.metadata, (Metadata{{"a", "1"}, {"b", "2"}}));
  EXPECT_EQ(decode(R"({"metadata":null,"nodes":[{"address":"h","port":2}]})").or_throw().port, 2);
}

TEST(ServiceRecord, NamesTheFaultInAFrameworksValue) {
  for (const auto& [value, cause] : Metadata{{R"({"endpoints":[]})", "endpoints:"},
                                             {R"({"endpoints":[{}]})", "endpoints:"},
                                             {R"({"endpoints":["http://0.0.0.0:1"]})", "wildcard"},
                                             {R"({"nodes":7})", "nodes:"},
                                             {R"({"nodes":[{},{}]})", "nodes:"},
                                             {R"({"nodes":[{}]})", "address: missing"}}) {
    const auto instance = decode(value);
    ASSERT_FALSE(instance) << value;
    EXPECT_NE(instance.error().message.find(cause), std::string::npos) << instance.error().message;
  }
}

}  // namespace
}  // namespace conclave::service_record_test
