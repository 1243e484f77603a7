#include "conclave/document.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "conclave/fields.h"
#include "support/test_documents.h"

namespace conclave::document_test {
namespace {

using namespace std::string_literals;
using ::testing::ElementsAre;
using testing::error_of;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;
using testing::values_of;
using Values = testing::DocumentValues;

struct Pool {
  int size = 1;
  int spare = 0;
};

TEST(JsonDocument, GivesEachValueItsName) {
  EXPECT_EQ(
      values_of(read_json(R"({"a": {"b": 1.50, "c": null}, "d": [true, "x, y"], "e": [{"f": 18446744073709551616}]})")),
      (Values{{"a.b", "1.50"}, {"d", R"(true, "x, y")"}, {"e.0.f", "18446744073709551616"}}));
  EXPECT_EQ(values_of(read_json("{}")), Values{});
}

TEST(JsonDocument, RejectsMistakesWithTheirLine) {
  EXPECT_EQ(error_of(read_json("{\r\n\"a\": 1,\r\n}")),
            "line 3, column 1: not JSON: remove the comma after the last item");
  EXPECT_THAT(error_of(read_json(R"({"a":"x,])")), HasSubstr("missing closing quote"));
  EXPECT_THAT(error_of(read_json(R"({"db":"mysql"},)")), StartsWith("line 1, column 15: not JSON: "));
  EXPECT_EQ(error_of(read_json(R"({"pool": {"on": True}})")),
            "line 1, column 17: not JSON: invalid literal (in pool.on)");
  EXPECT_THAT(error_of(read_json("{}\0x"s)), StartsWith("line 1, column 3: NUL character"));
  EXPECT_EQ(error_of(read_json("{\"a\": 1,\r\"a\": 2}")), "line 2, column 3: a: given twice");
  EXPECT_THAT(error_of(read_json("8\n")), HasSubstr(R"(expected a mapping of names to values, but found "8")"));
}

TEST(Document, IsUtf8OrMarkedUtf16) {
  for (const auto read : {read_properties, read_env}) {
    const Values expected{{"a", "\U0001F600"}};
    EXPECT_EQ(values_of(read("\xEF\xBB\xBF"
                             "a=\U0001F600\r\n",
                             {}, {})),
              expected);
    EXPECT_EQ(values_of(read("\xFF\xFE"
                             "a\0=\0\x3D\xD8\x00\xDE"s,
                             {}, {})),
              expected);
    EXPECT_EQ(values_of(read("\xFE\xFF\0a\0=\xD8\x3D\xDE\x00"s, {}, {})), expected);
    for (const char* bytes : {"\xE9", "\xC0\x80", "\xE0\x80\x80", "\xED\xA0\x80", "\xF4\x90\x80\x80", "\xF0\x9F\x98"}) {
      EXPECT_THAT(error_of(read("#\na="s + bytes, {}, {})), StartsWith("line 2, column 3: not UTF-8"));
    }
    EXPECT_EQ(error_of(read(" \n", {}, {})), "the document is empty");
    EXPECT_EQ(values_of(read("# defaults", {}, {})), Values{});
    EXPECT_EQ(error_of(read("a=1\ra=2", {}, {})), "line 2, column 1: a: given twice");
  }
}

TEST(PropertiesDocument, ReadsJavaSyntax) {
  EXPECT_EQ(
      values_of(read_properties(
          "# c \\\n! c\n a = 1\r\nb:2\nc 3\nd=\ne\\ f\\==x\\\r\n    y\\\\\ng=\\u00e9\\ud83d\\ude00\\t#=\nb.c=\\ z \n")),
      (Values{{"a", "1"},
              {"b", "2"},
              {"c", "3"},
              {"d", ""},
              {"e f=", "xy\\"},
              {"g", "\u00e9\U0001F600\t#="},
              {"b.c", " z "}}));
  for (const char* mistake : {"workers8", "[pool]", "=1", "dir=C:\\data", "dir=C:\\users", "b=\\ud83d"}) {
    EXPECT_THAT(error_of(read_properties("a=1\n"s + mistake)), StartsWith("line 2, ")) << mistake;
  }
}

TEST(EnvDocument, ReadsQuotesAndComments) {
  EXPECT_EQ(
      values_of(read_env(
          "# c\nexport A=1 # c\r\nB = x#y \nC=\"a\\n\\\"b\\\" \\${c}\" # c\nD='${a}\\n\r\nb'\nE=\nexport=$x\nF= # c")),
      (Values{{"A", "1"},
              {"B", "x#y"},
              {"C", "a\n\"b\" ${c}"},
              {"D", "${a}\\n\nb"},
              {"E", ""},
              {"export", "$x"},
              {"F", ""}}));
  for (const char* mistake : {"B", "B: 1", "=1", "B=\"x\nC=1", "B=\"x\nC=\"y\"", "B=${A}", "B=\"${A}\""}) {
    EXPECT_THAT(error_of(read_env("A=1\n"s + mistake)), StartsWith("line 2, ")) << mistake;
  }
}

TEST(Document, BindsWithTheLineInErrors) {
  const auto fields = Fields<Pool>().optional("pool.size", &Pool::size, between(1, 64));
  const auto set = [](const char* text) { return ConfigSet({{"app", text}}, {}); };
  EXPECT_EQ(json_document("app", fields)(set(R"({"pool": {"size": 8.0}})"))->size, 8);
  EXPECT_EQ(properties_document("app", fields)(set("pool=on\npool.size=8 "))->size, 8);
  EXPECT_EQ(properties_document("app", fields)(set("pool=on"))->size, 1);
  const std::string error = R"(app: line 2: pool.size: "80" must be between 1 and 64)";
  EXPECT_EQ(error_of(json_document("app", fields)(set("{\"pool\":\n{\"size\": 80\n}}"))), error);
  EXPECT_EQ(error_of(properties_document("app", fields)(set("\npool.size=80"))), error);
  EXPECT_EQ(error_of(env_document("app", fields)(set("\npool.size=80"))), error);
}

TEST(ConfigSet, ListsTheNamesThatNothingRead) {
  const ConfigSet set({{"size", "1"}, {"spare", "1"}, {"own", "1"}, {"si\nze", "1"}}, {});
  EXPECT_TRUE(set.find("own"));
  EXPECT_THAT(set.unread(), IsEmpty()) << "a custom bind function may keep the set and read it later";
  EXPECT_TRUE(Fields<Pool>().optional("size", &Pool::size)(set));
  EXPECT_THAT(set.unread(), ElementsAre("si\\nze", "spare"));
  EXPECT_TRUE(Fields<Pool>().optional("spare", &Pool::spare)(set));
  EXPECT_THAT(set.unread(), ElementsAre("si\\nze"));
  EXPECT_EQ(set.values().size(), 4U);
  EXPECT_THAT(set.unread(), IsEmpty());

  EXPECT_TRUE(Fields<Pool>().optional("size", &Pool::size)(ConfigSet()));
}

}  // namespace
}  // namespace conclave::document_test
