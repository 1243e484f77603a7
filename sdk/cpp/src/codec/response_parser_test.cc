#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "codec/codec.h"
#include "codec/json.h"

namespace conclave::inline v1::internal {
namespace {

constexpr const char* kRangeResponse =
    R"({"count":"2","header":{"cluster_id":"18446744073709551615","revision":"7"},"kvs":[)"
    R"({"key":"cC9h","create_revision":"2","mod_revision":"5","version":"3","value":"/wA=","lease":"-9"}, )"
    R"({"key":"cC9i"}],"more":true,"n":-12,"responses":[{"text":"a b"},[],false]})";

TEST(ResponseParser, DecodesKeysWithoutATree) {
  Json json = Json::parse_response(kRangeResponse).or_throw();
  ASSERT_NE(json["kvs"].key_values(), nullptr);
  const std::vector<KeyValue> expected = {{.key = "a",
                                           .value = std::string("\xff\0", 2),
                                           .create_revision = Revision{2},
                                           .mod_revision = Revision{5},
                                           .version = 3,
                                           .lease = LeaseId{-9}},
                                          {.key = "b"}};
  EXPECT_EQ(decode_range(json, KeySpace("p/")).kvs, expected);
  const RangeResult taken = take_range(json, KeySpace("p/"));
  EXPECT_EQ(taken.kvs, expected);
  EXPECT_TRUE(taken.more);
  EXPECT_EQ(taken.count, 2);
  EXPECT_EQ(taken.revision, Revision{7});
}

TEST(ResponseParser, LeavesUnusualTextToTheLibrary) {
  EXPECT_EQ(Json::parse_response(R"({"message":"a\"b\u00e4"})").or_throw()["message"].text(), "a\"b\xc3\xa4");
  EXPECT_EQ(Json::parse_response(R"({"n":1.5e1,"none":null})").or_throw()["n"].floating(), 15);
  for (const char* kv : {R"({"key":"YQ==","future":1})", R"({"key":"YQ==","version":1})", R"({"key":"Y\u0051=="})"}) {
    const auto kvs =
        decode_range(Json::parse_response(R"({"kvs":[)" + std::string(kv) + "]}").or_throw(), KeySpace("")).kvs;
    ASSERT_EQ(kvs.size(), 1U) << kv;
    EXPECT_EQ(kvs[0].key, "a") << kv;
  }
  EXPECT_FALSE(Json::parse_response(std::string(100000, '[')));
}

TEST(ResponseParser, AgreesWithTheLibraryOnDamagedText) {
  constexpr std::string_view kBytes("\"\\{}[],:0-.e =A/\n\0\x80", 19);
  std::mt19937 random(1);
  int accepted = 0;
  for (int round = 0; round < 20000; ++round) {
    std::string text = kRangeResponse;
    for (auto edits = 1 + random() % 2; edits > 0; --edits) {
      const auto at = random() % text.size();
      const auto removed = random() % 2;
      text.replace(at, removed, random() % 2, kBytes[random() % kBytes.size()]);
    }
    const auto fast = Json::parse_response(text);
    const auto library = Json::parse(text);
    ASSERT_EQ(fast.has_value(), library.has_value()) << text;
    if (!fast) continue;
    ++accepted;
    ASSERT_EQ(decode_range(*fast, KeySpace("")).kvs, decode_range(*library, KeySpace("")).kvs) << text;
    for (const char* name : {"count", "more", "n", "responses"})
      ASSERT_EQ((*fast)[name].dump(), (*library)[name].dump()) << text;
  }
  EXPECT_GT(accepted, 1000);
}

}  // namespace
}  // namespace conclave::inline v1::internal
