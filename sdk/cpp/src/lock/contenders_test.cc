#include "lock/contenders.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <string>

namespace conclave::contenders_test {
namespace {

using std::chrono::system_clock;

constexpr system_clock::time_point kNoon{std::chrono::milliseconds(1772366400123)};  // 2026-03-01T12:00:00.123Z

constexpr const char* kGoldenOwner =
#include "support/golden_lock_owner_1.inc"
    ;

Contender decode(const std::string& value) {
  return internal::decode_contender(
      {.key = "l/2a", .value = value, .create_revision = Revision{7}, .lease = LeaseId{42}});
}

TEST(OwnerRecord, MatchesTheGoldenFile) {
  EXPECT_EQ(internal::encode_owner("web-1", 4711, kNoon), kGoldenOwner);
  const Contender read = decode(kGoldenOwner);
  EXPECT_TRUE(
      read ==
      (Contender{
          .key = "l/2a", .lease = LeaseId{42}, .token = Token{7}, .host = "web-1", .pid = 4711, .since = kNoon}));
  EXPECT_EQ(to_string(read), R"(host "web-1", pid 4711, since 2026-03-01T12:00:00Z (key "l/2a"))");
}

TEST(OwnerRecord, NamesThisProcess) {
  const Contender read = decode(internal::this_process_as_owner());
  EXPECT_EQ(read.pid, ::getpid());
  EXPECT_FALSE(read.host.empty());
  EXPECT_TRUE(read.since.has_value());
}

TEST(OwnerRecord, IgnoresWhatItDoesNotUnderstand) {
  for (const char* value : {"", "10.0.0.7:8080", "[1]", "{", R"({"host":1,"pid":"x","since_unix_ms":-1})",
                            R"({"pid":-4,"since_unix_ms":9223372036854775807})"})
    EXPECT_EQ(to_string(decode(value)), R"(an unidentified client (key "l/2a"))") << value;
  EXPECT_EQ(decode(R"({"later":true,"host":"h"})").host, "h");
  EXPECT_EQ(decode(internal::encode_owner("a\xff\n", 1, kNoon)).host, "a??");
}

TEST(OwnerRecord, IsEscapedAndTruncatedInMessages) {
  EXPECT_EQ(to_string(decode(R"({"host":"a\n\"b"})")), R"(host "a\x0a\"b" (key "l/2a"))");
  EXPECT_EQ(to_string(decode(R"({"host":"\u009b\u202e"})")), R"(host "\xc2\x9b\xe2\x80\xae" (key "l/2a"))");
  EXPECT_EQ(internal::quote_name(std::string(199, 'x') + "\xc3\xa4"), '"' + std::string(199, 'x') + "\"...");
}

TEST(DataKey, HasNoLeaseOrNoId) {
  const auto is_data = [](const char* key, int lease) {
    return internal::is_data_key({.key = key, .lease = LeaseId{lease}});
  };
  EXPECT_TRUE(is_data("orders/42/state", 0));
  EXPECT_TRUE(is_data("orders/42/state", 1));
  EXPECT_TRUE(is_data("orders/42/7", 0));
  EXPECT_TRUE(is_data("orders/42/", 1));
  EXPECT_FALSE(is_data("l/694d7a1c", 1));
  EXPECT_FALSE(is_data("l/write/694d7a1c-12", 1));
  EXPECT_FALSE(is_data("l/read/1772366400123456789", 1));  // etcd's recipes.RWMutex
}

}  // namespace
}  // namespace conclave::contenders_test
