#include "codec/json.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <limits>

namespace conclave::inline v1::internal {
namespace {

TEST(Json, ComesBackAsItWasWritten) {
  Json json;
  json.set("text", "a\"\\\n\x01\xc3\xa4").set("n", std::int64_t{-7}).set("half", 0.5).set("yes", true);
  json.set("list", Json::array().push("x").push(Json()).push(Json::object()));
  const auto read = Json::parse(json.dump());
  ASSERT_TRUE(read);
  EXPECT_EQ(Json::parse(read->dump())->dump(), read->dump());
  EXPECT_EQ(read->dump().size(), json.dump().size());
  EXPECT_EQ((*read)["text"].text(), "a\"\\\n\x01\xc3\xa4");
  EXPECT_EQ((*read)["list"].items().size(), 3u);
  EXPECT_EQ((*read)["half"].floating(), 0.5);
}

TEST(Json, ReadsNumbersAlsoFromText) {
  const auto json = Json::parse(R"({"a":"9223372036854775807","b":5,"c":"18446744073709551615","d":"x"})");
  ASSERT_TRUE(json);
  EXPECT_EQ((*json)["a"].integer(), std::numeric_limits<std::int64_t>::max());
  EXPECT_EQ((*json)["b"].integer(), 5);
  EXPECT_EQ((*json)["c"].unsigned_integer(), std::numeric_limits<std::uint64_t>::max());
  EXPECT_EQ((*json)["d"].integer(), 0);
  EXPECT_EQ((*json)["none"]["deeper"].integer(), 0);
}

TEST(Json, RefusesWhatIsNoJson) {
  EXPECT_FALSE(Json::parse("{\"a\":"));
  EXPECT_FALSE(Json::parse("nonsense"));
  EXPECT_FALSE(Json::parse(std::string(100000, '[')));
}

TEST(Json, KeepsStringsThatAreNotUtf8) {
  std::string bytes = "\xf4\x8f\xbe\x80 \xc3\xa4";
  for (int i = 0; i < 256; ++i) bytes += static_cast<char>(i);
  const auto read = Json::parse(Json::object().set(bytes, bytes).dump());
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ((*read)[bytes].text(), bytes);
  EXPECT_EQ(Json::parse("\"\xb1\\u00e4\"")->text(), "\xb1\xc3\xa4");
}

TEST(Json, KeepsLongStringsInPlace) {
  const std::string a(600, 'a');
  const std::string b(64, '/');
  const std::string text = "{\"" + b + R"(":["",")" + a + R"(",1,"x",")" + b + R"("],"z":["\"",")" + a + R"("]})";
  EXPECT_EQ(Json::parse(text)->dump(), text);
  EXPECT_EQ(Json::parse("[\"" + a + "\" /* \"" + b + "\" */, \"\"]")->dump(), "[\"" + a + "\",\"\"]");
  EXPECT_FALSE(Json::parse("[\"" + a + "\n\"]"));
  EXPECT_NE(Json::parse("[\"" + a + "\"}").error().message.find("column 604"), std::string::npos);
}

TEST(Json, ReportsThePositionWithoutQuotingTheInput) {
  const auto read = Json::parse("{\n\"a\": \"" + std::string(5000, 'x'));
  ASSERT_FALSE(read);
  EXPECT_NE(read.error().message.find("line 2"), std::string::npos) << read.error().message;
  EXPECT_EQ(read.error().message.find("xx"), std::string::npos);
  EXPECT_EQ(Json::parse(std::string(5000, '9')).error().message, "number overflow");
  EXPECT_FALSE(Json::parse(std::string_view("{}\0x", 4)));
}

TEST(Base64, RefusesInvalidText) {
  for (const char* text : {"YQ", "Y===", "YQ=a", "=QQQ", "YQ==YQ==", "Y!==", "    YWJj", "YWJj\n\n\n\n"})
    EXPECT_FALSE(base64_decode(text)) << text;
  EXPECT_EQ(*base64_decode("YQ=="), "a");
  EXPECT_EQ(*base64_decode("YWI="), "ab");
}

TEST(Base64, ChecksEveryCharacterAtEveryPosition) {
  constexpr std::string_view kAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  for (const std::size_t size : {20, 24, 36, 40}) {
    for (std::size_t position = 0; position + 1 < size; ++position) {
      for (int character = 0; character < 256; ++character) {
        std::string text(kAlphabet.substr(0, size));
        text[position] = static_cast<char>(character);
        const auto bytes = base64_decode(text);
        ASSERT_EQ(bytes ? base64_encode(*bytes) : "", kAlphabet.find(text[position]) == kAlphabet.npos ? "" : text);
      }
    }
  }
}

TEST(Base64, KeepsAllBytes) {
  std::string bytes;
  for (int i = 0; i < 256; ++i) bytes += static_cast<char>(i);
  EXPECT_EQ(*base64_decode(base64_encode(bytes)), bytes);
  EXPECT_EQ(base64_encode(""), "");
  EXPECT_EQ(*base64_decode(""), "");
  EXPECT_FALSE(base64_decode("=!"));
}

}  // namespace
}  // namespace conclave::inline v1::internal
