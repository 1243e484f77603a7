#include <gtest/gtest.h>

#include <bit>
#include <cmath>
#include <random>

#include "conclave/fields.h"
#include "support/test_documents.h"

namespace conclave::parse_value_test {
namespace {

using namespace std::chrono_literals;
using internal::parse_value;
using testing::error_of;
using Strings = std::vector<std::string>;
using Seconds = std::chrono::duration<double>;

template <class T>
void expect_values(std::initializer_list<std::pair<std::string, T>> cases) {
  for (const auto& [text, expected] : cases) {
    for (const std::string& variant : {text, text + "\n", " \t" + text + "\r\n", "\xEF\xBB\xBF" + text}) {
      const auto value = parse_value<T>(variant);
      ASSERT_TRUE(value) << value.error().message;
      EXPECT_TRUE(*value == expected) << variant;
    }
  }
}

template <class T>
void expect_errors(const std::string& problem, std::initializer_list<const char*> texts) {
  for (const char* text : texts) {
    const std::string error = error_of(parse_value<T>(text));
    EXPECT_NE(error.find(problem), error.npos) << text << ": " << error;
  }
}

TEST(ParseValue, Booleans) {
  expect_values<bool>({{"True", true}, {"YES", true}, {"On", true}, {"1", true}, {"FALSE", false}, {"off", false}});
  expect_errors<bool>("neither true nor false", {"", "t", "2"});
}

TEST(ParseValue, Integers) {
  expect_values<int>({{"8", 8},
                      {"+8", 8},
                      {"010", 10},
                      {"0x10", 16},
                      {"-0x10", -16},
                      {"0o17", 15},
                      {"8.0", 8},
                      {"1.5e3", 1500},
                      {"1200E-2", 12},
                      {"-0.0", 0},
                      {"0e99999999999", 0}});
  expect_values<std::int64_t>({{"-9223372036854775808", INT64_MIN}, {"9007199254740993.0", 9007199254740993}});
  expect_values<std::uint64_t>({{"18446744073709551615", UINT64_MAX}, {"0xFFFFFFFFFFFFFFFF", UINT64_MAX}});
  expect_errors<int>("not a whole number",
                     {"", "-", "8.5", "8.0000000000000000001", "1e-1", "1e", "0x", "0x-1", "+-1", "1,000", "8 9", "."});
  expect_errors<std::int64_t>("out of range", {"9223372036854775808", "-9223372036854775809", "1e99999999999"});
  expect_errors<std::uint64_t>("out of range", {"18446744073709551616", "1e20"});
}

TEST(ParseValue, FloatingPoint) {
  expect_values<double>({{"+1.5", 1.5}, {"-.5", -0.5}, {"1e39", 1e39}, {"0x10", 16}});
  expect_values<float>({{"0.1", 0.1F}, {"3.4028235e38", std::numeric_limits<float>::max()}});
  expect_errors<float>("out of range", {"1e39", "-1e39", "1e-60"});
  expect_errors<double>("number", {"", "1,5", "--1", "inf", ".inf", "nan"});
}

TEST(ParseValue, Durations) {
  expect_values<std::chrono::milliseconds>(
      {{"7d", 168h}, {"2000\u00b5s", 2ms}, {"2000\u03bcs", 2ms}, {"1m 30s", 90s}, {"500 MS", 500ms}, {".5s", 500ms}});
  expect_values<std::chrono::nanoseconds>({{"200d1ns", 4800h + 1ns}});
  expect_values<Seconds>({{"67ms", Seconds(0.067)}});
  expect_errors<std::chrono::seconds>("not a duration", {"5", "1M", "-1s", "1s5", ".s", "1,5s"});
  expect_errors<std::chrono::duration<int, std::milli>>("out of range", {"30d", "106752d", "99999999999999999999999s"});
}

TEST(ParseValue, ByteSizes) {
  expect_values<ByteSize>({{"4096", {4096}},
                           {"512 B", {512}},
                           {"10MiB", {10485760}},
                           {"10mb", {10'000'000}},
                           {"1.5GiB", {1610612736}},
                           {"64Ki", {65536}}});
  expect_errors<ByteSize>("not a size", {"", "10M", "-1KiB", "1,5MB", "1MB2kB", "MiB", "1.5"});
  expect_errors<ByteSize>("out of range", {"16384PiB"});
}

TEST(ParseValue, Lists) {
  expect_values<Strings>({{R"(["a"])", {"a"}},
                          {R"([ "a, b", 1.50, true ])", {"a, b", "1.50", "true"}},
                          {"[]", {}},
                          {"a, b", {"a", "b"}},
                          {"[::1]:80, [fd00::7]", {"[::1]:80", "[fd00::7]"}},
                          {"[::1]", {"[::1]"}},
                          {"[a-z]+, b", {"[a-z]+", "b"}},
                          {R"("[a]")", {"[a]"}}});
  expect_values<std::vector<int>>({{"[1, 2]", {1, 2}}});
  expect_errors<Strings>("is not a list",
                         {"[a]", "[a, b]", "['a']", R"(["a")", R"(["a"],)", "[null]", "[[1]]", "[{}]"});
}

TEST(ParseValue, StringsKeepEveryByte) { EXPECT_EQ(*parse_value<std::string>("\xEF\xBB\xBF a\n"), "\xEF\xBB\xBF a\n"); }

TEST(ParseValue, MessagesShowInvisibleCharacters) {
  EXPECT_EQ(error_of(parse_value<int>("8\u00a0\x1b\xff\nx")), R"("8\xc2\xa0\x1b\xff\nx" is not a whole number)");
  EXPECT_EQ(error_of(parse_value<int>(testing::repeated("€", 30))),
            '"' + testing::repeated("€", 26) + "...\" is not a whole number");
}

TEST(ParseValue, AValueWrittenLikeItsLimitIsWithinIt) {
  using internal::read_value;
  EXPECT_EQ(*read_value<float>("0.1", between(0.0, 0.1)), 0.1F);
  EXPECT_EQ(*read_value<double>("0.1", between(0.1F, 1.0F)), 0.1);
  EXPECT_EQ(*read_value<float>("1", between(-1e300, 1e300)), 1.0F);
  EXPECT_EQ(error_of(read_value<float>("0.11", between(0.0, 0.1))), R"("0.11" must be between 0 and 0.1)");
  EXPECT_EQ(error_of(read_value<ByteSize>("2GiB", between(ByteSize::kib(4), ByteSize::gib(1)))),
            R"("2GiB" must be between 4KiB and 1GiB)");
  for (int count = 1; count < 1000; ++count) {
    const std::chrono::milliseconds limit(count);
    const std::string text = std::to_string(count) + "ms";
    EXPECT_TRUE(read_value<Seconds>(text, between(limit, limit))) << text;
    EXPECT_TRUE(read_value<std::chrono::duration<float>>(text, between(limit, limit))) << text;
    EXPECT_FALSE(read_value<Seconds>(text, between(limit + 1ms, 1s))) << text;
  }
}

TEST(ParseValue, RandomValuesSurviveFormatting) {
  std::mt19937_64 random(16);
  for (int round = 0; round < 2000; ++round) {
    const std::uint64_t bits = random();
    const std::uint64_t count = (bits >> (random() % 64)) << (random() % 32);
    const auto whole = static_cast<std::int64_t>(count);
    EXPECT_EQ(*parse_value<std::int64_t>(std::to_string(whole)), whole);
    EXPECT_EQ(*parse_value<std::uint64_t>(std::to_string(count) + "00.0e-2"), count);
    EXPECT_EQ(parse_value<std::int32_t>(std::to_string(whole)).has_value(), std::in_range<std::int32_t>(whole));
    EXPECT_EQ(parse_value<ByteSize>(internal::format_byte_size({count}))->bytes, count);
    const std::chrono::nanoseconds time(static_cast<std::int64_t>(count / 2));
    EXPECT_EQ(parse_value<std::chrono::nanoseconds>(internal::format_duration(time))->count(), time.count());
    if (const auto real = std::bit_cast<double>(bits); std::isnormal(real)) {
      EXPECT_EQ(*parse_value<double>(internal::format_number(real)), real);
    }
  }
}

}  // namespace
}  // namespace conclave::parse_value_test
