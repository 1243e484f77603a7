#include "conclave/toml.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sdk/cpp/tests/support/test_documents.h"
#include "sdk/cpp/tests/support/test_memory_cap.h"

namespace conclave {
namespace {

using testing::error_of;
using ::testing::HasSubstr;
using testing::repeated;
using ::testing::StartsWith;
using Values = testing::DocumentValues;

Values values(const std::string& text) { return testing::values_of(read_toml(text)); }

TEST(Toml, GivesEachValueItsName) {
  EXPECT_EQ(values(R"(
workers = 0x10  # sixteen
debug = true
"é" = 1.10
share = 1_000.5e-3
large = 1e3
banks = ["north", 'south, east']
day = 2026-01-02
at = 2026-01-02 03:04:05Z
text = """a "b" [c.d] ""\"
""""
[pool]
limits.size = 9
[[servers]]
host = "a"
[[servers]]
host = "b"
)"),
            (Values{{"workers", "16"},
                    {"debug", "true"},
                    {"é", "1.10"},
                    {"share", "1000.5e-3"},
                    {"large", "1000"},
                    {"banks", R"(north, "south, east")"},
                    {"day", "2026-01-02"},
                    {"at", "2026-01-02T03:04:05Z"},
                    {"text", "a \"b\" [c.d] \"\"\"\n\""},
                    {"pool.limits.size", "9"},
                    {"servers.0.host", "a"},
                    {"servers.1.host", "b"}}));
  EXPECT_EQ(values("\xEF\xBB\xBF"
                   "a = 1\r\nb = 2.50\r\n"),
            (Values{{"a", "1"}, {"b", "2.50"}}));
  EXPECT_EQ(values("a = \"\"\"\\\n  éж\uFEEF\"\"\""), (Values{{"a", "éж\uFEEF"}}));
  EXPECT_EQ(values("# defaults\n"), Values{});
}

TEST(Toml, ReadsVersion11) {
  EXPECT_EQ(values("[0xp]\na = {\n  0xp = \"\\e\\x41\",  # comment\n  at = 07:30,\n}\n"),
            (Values{{"0xp.a.0xp", "\033A"}, {"0xp.a.at", "07:30:00"}}));
}

TEST(Toml, RejectsMistakesWithTheirLine) {
  for (const char* mistake :
       {"a = 2", "host = db1", "é = 1", "b = 1é", "host = \"db1", "b: 1", "[", "[.]", "[[]]", "b = [}", "b = {,}",
        "b = 0x1p2", "b = [{}, -0x1.8p1]", "b+c = 1", "b = 1979-05-27T", "b = \xB1"}) {
    EXPECT_THAT(error_of(read_toml(std::string("a = 1\n") + mistake)), StartsWith("line 2, ")) << mistake;
  }
  EXPECT_EQ(error_of(read_toml("")), "the document is empty");
}

TEST(Toml, BindsADocumentOfASet) {
  struct Settings {
    int size = 1;
  };
  const auto bind =
      toml_document("app.toml", Fields<Settings>().required("pool.size", &Settings::size, between(1, 64)));
  EXPECT_EQ(bind(ConfigSet({{"app.toml", "[pool]\nsize = 9"}}, {}))->size, 9);
  EXPECT_EQ(error_of(bind(ConfigSet({{"app.toml", "[pool]\nsize = 99"}}, {}))),
            R"(app.toml: line 2: pool.size: "99" must be between 1 and 64)");
}

TEST(Toml, RefusesOversizedInputInLittleMemory) {
  const testing::MemoryCap cap;
  std::string tables;
  for (int i = 0; i < 15'000; ++i) tables += "k" + std::to_string(i) + repeated(".a", 28) + "=1\n";
  const std::pair<std::string, const char*> cases[] = {
      {repeated("a.", 500'000) + "a = 1", "nested deeper than 32"},
      {"[" + repeated("'a' . ", 100'000) + "a]", "nested deeper than 32"},
      {"a = " + repeated("[", 1'000'000), "nested deeper than 32"},
      {"a = " + repeated("{a.a.a = ", 100'000), "nested deeper than 32"},
      {"[" + repeated("a.", 20) + "a]\n" + repeated("a.", 20) + "a = 1", "nested deeper than 32"},
      {"a = [" + repeated("1,", 20'000) + "]", "more than 10000 values"},
      {"a = [" + repeated("{},", 300'000) + "]", "more than 10000 values"},
      {tables, "more than 10000 values"},
      {repeated("x", 100'000) + " = [" + repeated("{},", 9000) + "]", "expanded_bytes_max"},
      {repeated("#", 2'000'000), "larger than 1048576 bytes"},
  };
  for (const auto& [text, message] : cases)
    EXPECT_THAT(error_of(read_toml(text)), HasSubstr(message)) << text.substr(0, 20);
  EXPECT_EQ(error_of(read_toml("a = '" + repeated("[{.,", 100'000) + "' # " + repeated("[", 100))), "accepted");
}

}  // namespace
}  // namespace conclave
