// The SDK's output and parsing are the same whatever locale the application sets.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <clocale>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <locale>
#include <string>

#include "codec/cache_file.h"
#include "codec/json.h"
#include "conclave/client.h"
#include "conclave/schema.h"
#include "conclave/toml.h"
#include "conclave/yaml.h"
#include "document/jsonc.h"
#include "support/test_documents.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::locale_test {
namespace {

using namespace std::chrono_literals;
using ::testing::ContainsRegex;
using testing::DocumentValues;
using testing::error_of;
using ::testing::HasSubstr;
using testing::values_of;

class GermanNumbers : public std::numpunct<char> {
 protected:
  char do_decimal_point() const override { return ','; }
  char do_thousands_sep() const override { return '.'; }
  std::string do_grouping() const override { return "\3"; }
};

// Turkish has a decimal comma, digit grouping, translated system errors, and an "I" whose lower case is not "i".
class HostLocale : public ::testing::Test {
 protected:
  static std::filesystem::path directory() {
    return std::filesystem::path(::testing::TempDir()) / ("conclave-locales-" + std::to_string(::getpid()));
  }

  // The exit status is also nonzero after a warning, so setlocale() is the test for success.
  static void compile(const std::string& source, const std::string& charset, const std::string& name) {
    const std::string command =
        "localedef --quiet -c -i '" + source + "' -f " + charset + " '" + (directory() / name).string() + "'";
    ASSERT_NE(std::system(command.c_str()), -1);
  }

  static void SetUpTestSuite() {  // NOLINT(readability-identifier-naming): named by GoogleTest
    std::filesystem::create_directories(directory());
    compile("tr_TR", "ISO-8859-9", "tr_TR");
    ::setenv("LOCPATH", directory().c_str(), 1);
  }

  static void TearDownTestSuite() {  // NOLINT(readability-identifier-naming): named by GoogleTest
    ::unsetenv("LOCPATH");
    std::filesystem::remove_all(directory());
  }

  void SetUp() override {
    std::locale::global(std::locale(std::locale::classic(), new GermanNumbers));
    ASSERT_NE(std::setlocale(LC_ALL, "tr_TR"), nullptr) << "localedef failed; install the package locales";
  }

  void TearDown() override { std::locale::global(std::locale::classic()); }  // also resets the C locale

  static void expect_numbers_to_be_read() {
    EXPECT_EQ(internal::Json::parse("1234.5").or_throw().floating(), 1234.5);
    EXPECT_EQ(internal::Json(1234.5).dump(), "1234.5");
    const DocumentValues expected{{"a", "1234.5"}, {"b", "1234567"}};
    EXPECT_EQ(values_of(read_json(R"({"a": 1234.5, "b": 1234567})")), expected);
    EXPECT_EQ(values_of(read_yaml("a: 1234.5\nb: 1234567")), expected);
    EXPECT_EQ(values_of(read_toml("a = 1234.5\nb = 1234567")), expected);
    EXPECT_EQ(values_of(read_toml("a = 2024-01-02T03:04:05.5Z")), (DocumentValues{{"a", "2024-01-02T03:04:05.5Z"}}));
    const Schema schema = Schema::parse(R"({"maximum": 1234.5})").or_throw();
    EXPECT_TRUE(schema.check_document("1234.25"));
    EXPECT_THAT(error_of(schema.check_document("1234.75")), HasSubstr("1234.75 is more than 1234.5"));
  }
};

TEST_F(HostLocale, DoesNotChangeRequestsOrMetrics) {
  const testing::TestServer server;
  const Client client = server.client();
  const std::string value(12'345, 'x');
  (void)client.put("k", value).or_throw();
  EXPECT_EQ(client.get("k").or_throw().value_or(KeyValue{}).value, value);
  EXPECT_THAT(client.metrics(), HasSubstr(R"(le="0.005")"));
  EXPECT_THAT(client.metrics(), ContainsRegex("_sum[{]method=\"kv/put\"[}] [0-9]+[.][0-9]"));
}

TEST_F(HostLocale, DoesNotChangeNumbersInDocuments) { expect_numbers_to_be_read(); }

// As in ps_AF, which takes longer to compile.
TEST_F(HostLocale, MayHaveADecimalPointOfSeveralBytes) {
  const std::filesystem::path source = directory() / "source";
  std::ofstream(source) << "LC_NUMERIC\ndecimal_point \"<U066B>\"\nthousands_sep \"\"\ngrouping -1\nEND LC_NUMERIC\n";
  compile(source, "UTF-8", "wide");
  ASSERT_NE(std::setlocale(LC_NUMERIC, "wide"), nullptr);
  expect_numbers_to_be_read();
}

TEST_F(HostLocale, DoesNotChangeWhichFilesMayHaveTrailingCommas) {
  EXPECT_EQ(internal::config::plain_json("APPSETTINGS.JSON", "[1,]"), "[1 ]");
}

TEST_F(HostLocale, DoesNotTranslateSystemErrors) {
  const std::string missing = directory() / "missing";
  EXPECT_THAT(error_of(internal::read_cache_file(missing, "kind")), HasSubstr("No such file or directory"));
  const std::string address = "127.0.0.1:" + std::to_string(testing::reserve_port());
  EXPECT_THAT(error_of(Client::open({.endpoints = {"https://" + address}, .tls = {.ca_file = missing}})),
              HasSubstr("No such file or directory"));

  const Client client = Client::open({.endpoints = {address}, .quiet = true}).or_throw();
  const auto last_error = [&] { return internal::Access::core(client).endpoints().last_error(0); };
  ASSERT_TRUE(testing::eventually([&] { return !client.get("k", {.call = {.timeout = 50ms}}) && last_error(); }));
  EXPECT_THAT(last_error().value_or(Error{}).message,
              ::testing::AnyOf(HasSubstr("Connection refused"), HasSubstr("Failed to connect")));  // Beast, cpprestsdk
}

}  // namespace
}  // namespace conclave::locale_test
