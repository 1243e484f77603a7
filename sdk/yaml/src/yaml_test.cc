#include "conclave/yaml.h"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <vector>

namespace conclave {
namespace {

using namespace std::chrono_literals;
using Values = std::map<std::string, std::string, std::less<>>;

std::string why(const std::string& text, YamlLimits limits = {}) {
  const auto read = read_yaml(text, {}, limits);
  return read ? "accepted" : read.error().message;
}

TEST(Yaml, GivesEachValueItsName) {
  const auto read = read_yaml(R"(
workers: 4
pool: &pool {timeout: 500ms, banks: [north, "south, east", ""]}
other: *pool
servers:
  - {host: a}
  - host: b
nothing: ~
quoted: "null"
empty: []
)",
                              Revision{7});
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->revision(), Revision{7});
  const std::string banks = R"(north, "south, east", "")";
  EXPECT_EQ(read->values(), (Values{{"workers", "4"},
                                    {"pool.timeout", "500ms"},
                                    {"pool.banks", banks},
                                    {"other.timeout", "500ms"},
                                    {"other.banks", banks},
                                    {"servers.0.host", "a"},
                                    {"servers.1.host", "b"},
                                    {"quoted", "null"},
                                    {"empty", ""}}));
  EXPECT_EQ(*internal::parse_list(banks), (std::vector<std::string>{"north", "south, east", ""}));
}

TEST(Yaml, ReadsJson) {
  const auto read = read_yaml("{\n\t\"a\": {\"b\": true, \"c\": 1.5e3},\n\t\"d\": \"x\\/\\u00e9\\n\", \"e\": null}");
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->values(), (Values{{"a.b", "true"}, {"a.c", "1.5e3"}, {"d", "x/\u00e9\n"}}));
  // As Python's json writes it.
  const auto astral = read_yaml(R"({"a": "\ud83d\ude00!", "b": "\\ud83d\\ude00"})");
  ASSERT_TRUE(astral) << astral.error().message;
  EXPECT_EQ(astral->values(), (Values{{"a", "\U0001F600!"}, {"b", R"(\ud83d\ude00)"}}));
  EXPECT_TRUE(read_yaml("")->values().empty());
}

TEST(Yaml, RefusesWhatIsNotOneSetOfValues) {
  EXPECT_NE(why("a: [1").find("end of sequence flow not found"), std::string::npos) << why("a: [1");
  EXPECT_EQ(why("a: 1\nb:\n  c: 1\nb.c: 2\n"), "line 4, column 6: b.c: given twice");
  EXPECT_EQ(why("a: 1\na: 2\n"), "line 2, column 4: a: given twice");
  EXPECT_EQ(why("a: 1\n---\nb: 2\n"), "2 documents; expected one");
  EXPECT_EQ(why("[1, 2]"), "expected a mapping, not a scalar or a list");
  EXPECT_EQ(why("x: &x {a: 1}\ny: {<<: *x}\n"), "line 2, column 5: merge keys (<<) are not supported");
  EXPECT_EQ(why("{[1]: 2}"), "line 1, column 2: a mapping key is not a scalar");
}

TEST(Yaml, HasLimits) {
  EXPECT_EQ(why("a: 12345", {.bytes_max = 7}), "larger than 7 bytes");
  EXPECT_EQ(why("a: {b: {c: 1}}", {.depth_max = 3}), "line 1, column 12: nested deeper than 3");
  std::string bomb = "a0: &a0 [x, x, x, x, x, x, x, x, x, {}]\n";
  for (int i = 1; i < 30; ++i) {
    const std::string before = "*a" + std::to_string(i - 1);
    bomb +=
        "a" + std::to_string(i) + ": &a" + std::to_string(i) + " [" + before + ", " + before + ", " + before + "]\n";
  }
  EXPECT_EQ(why(bomb), "more than 10000 values");
  EXPECT_NE(why("a: &a [*a, {}]\n"), "accepted");  // itself
  EXPECT_NE(why("a: " + std::string(100000, '[')), "accepted");
  EXPECT_NE(why("a: " + std::string(100000, '{')), "accepted");
}

struct Settings {
  int workers = 1;
  std::chrono::milliseconds timeout = 1s;
  std::vector<std::string> banks;
  std::optional<double> share;
};

TEST(Yaml, BindsADocumentOfASet) {
  Fields<Settings> fields;
  fields.required("pool.workers", &Settings::workers, between(1, 64))
      .optional("pool.timeout", &Settings::timeout)
      .optional("banks", &Settings::banks)
      .optional("share", &Settings::share);
  const std::function<Result<Settings>(const ConfigSet&)> bind = yaml_document("app.yaml", fields);
  const auto read = bind(ConfigSet({{"app.yaml", "pool: {workers: 8, timeout: 2s}\nbanks: [a, b]\nshare: 0.5"}}, {}));
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->workers, 8);
  EXPECT_EQ(read->timeout, 2s);
  EXPECT_EQ(read->banks.size(), 2u);
  EXPECT_EQ(read->share, 0.5);
  EXPECT_EQ(bind(ConfigSet({{"app.yaml", "pool: {workers: 80}"}}, {})).error().message,
            "app.yaml: pool.workers: must be between 1 and 64");
  EXPECT_EQ(bind(ConfigSet({{"other", ""}}, {})).error().message, "app.yaml: missing");
}

}  // namespace
}  // namespace conclave
