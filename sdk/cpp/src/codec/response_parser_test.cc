#include <gtest/gtest.h>

#include <random>
#include <string>

#include "codec/codec.h"
#include "codec/json.h"
#include "support/response_oracle.h"

namespace conclave::inline v1::internal {
namespace {

constexpr const char* kRangeResponse =
    R"({"count":"2","header":{"cluster_id":"18446744073709551615","revision":"7"},"kvs":[)"
    R"({"key":"cC9h","create_revision":"2","mod_revision":"5","version":"3","value":"/wA=","lease":"-9"}, )"
    R"({"key":"cC9i"}],"more":true,"n":-12,"responses":[{"text":"a b"},[],false]})";

TEST(ResponseParser, LeavesUnusualTextToTheLibrary) {
  EXPECT_EQ(Json::parse_response(R"({"message":"a\"b\u00e4"})").or_throw()["message"].text(), "a\"b\xc3\xa4");
  EXPECT_EQ(Json::parse_response(R"({"n":1.5e1,"none":null})").or_throw()["n"].floating(), 15);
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
    const Json::Array& kvs = (*fast)["kvs"].items();
    ASSERT_EQ(kvs.size(), (*library)["kvs"].items().size()) << text;
    for (std::size_t i = 0; i < kvs.size(); ++i)
      ASSERT_EQ(response_oracle::kv_of(kvs[i]), response_oracle::kv_of((*library)["kvs"].items()[i])) << text;
    for (const char* name : {"count", "more", "n", "responses"})
      ASSERT_EQ((*fast)[name].dump(), (*library)[name].dump()) << text;
  }
  EXPECT_GT(accepted, 1000);
}

}  // namespace
}  // namespace conclave::inline v1::internal
