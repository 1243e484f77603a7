#include "conclave/yaml.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <vector>

#include "sdk/cpp/tests/support/test_documents.h"
#include "sdk/cpp/tests/support/test_memory_cap.h"

namespace conclave {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;
using ::testing::AllOf;
using ::testing::EndsWith;
using testing::error_of;
using ::testing::HasSubstr;
using testing::repeated;
using ::testing::StartsWith;
using Values = testing::DocumentValues;

std::string why(const std::string& text, YamlLimits limits = {}) { return error_of(read_yaml(text, {}, limits)); }
Values values(const std::string& text) { return testing::values_of(read_yaml(text)); }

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
  EXPECT_EQ(values("{\n\t\"a\": {\"b\": true, \"c\": 1.5e3},\n\t\"d\": \"x\\/\\u00e9\\n\", \"e\": null}"),
            (Values{{"a.b", "true"}, {"a.c", "1.5e3"}, {"d", "x/\u00e9\n"}}));
  // As Python's json writes it.
  EXPECT_EQ(values(R"({"a": "\ud83d\ude00!", "b": "\\ud83d\\ude00"})"),
            (Values{{"a", "\U0001F600!"}, {"b", R"(\ud83d\ude00)"}}));
  EXPECT_EQ(values("{\"workers\"\n: 8}"), (Values{{"workers", "8"}}));
}

TEST(Yaml, ReadsOrdinaryVariations) {
  for (const std::string& text :
       {"# c\rworkers: 8\r"s, "# c\r\nworkers: 8\r\n"s, "\xEF\xBB\xBFworkers: 8"s, "---\nworkers: 8\n---\n"s,
        "---\n---\nworkers: 8\n...\n"s, "%YAML 1.1\n---\nworkers:\t8  # c"s, "workers: !!int '8'"s,
        "\xFF\xFEw\0o\0r\0k\0e\0r\0s\0:\0 \0"
        "8\0"s}) {
    EXPECT_EQ(values(text), (Values{{"workers", "8"}})) << text;
  }
  EXPECT_EQ(values("host: a\n\t\nworkers: 8\n"), (Values{{"host", "a"}, {"workers", "8"}}));
  EXPECT_EQ(values(R"(host: "a\_b\N\xe9")"), (Values{{"host", "a\u00a0b\u0085\u00e9"}}));
  EXPECT_EQ(values("banks: [\n  a,\n  b\n]\npool: {\n  size: 9\n}\n"), (Values{{"banks", "a, b"}, {"pool.size", "9"}}));
  EXPECT_EQ(values("a: |\r\n  x\r\n  y\r\n"), (Values{{"a", "x\ny\n"}}));
  EXPECT_EQ(values("{}"), Values{});
}

TEST(Yaml, ReadsBracketsWhoseLinesAreNotIndented) {
  for (const char* text : {"db:\n  hosts: [\n  a,\n  b\n  ]\nport: 1", "db:\n  hosts: [\"a\",\n\"b\"]\nport: 1",
                           "db: {\nhosts: [\na, b]\n}\nport: 1", "db: {\n\thosts: [a, b]\n}\nport: 1"}) {
    EXPECT_EQ(values(text), (Values{{"db.hosts", "a, b"}, {"port", "1"}})) << text;
  }
}

TEST(Yaml, ReadsFoldedTextExactly) {
  EXPECT_EQ(values("k: \"C:\\\\logs\\\\\\\n  orders\"\n"), (Values{{"k", R"(C:\logs\orders)"}}));
  EXPECT_EQ(values("k: >\n  Steps:\n\n   * stop\n"), (Values{{"k", "Steps:\n\n * stop\n"}}));
  EXPECT_EQ(values("k: |\n\nl: 1\n"), (Values{{"k", ""}, {"l", "1"}}));
  EXPECT_EQ(values("k: \"a\nb\"\n"), (Values{{"k", "a b"}}));
}

TEST(Yaml, IgnoresTabsThatIndentNothing) {
  for (const char* text : {"a:\n\t# c\n  b: 1\n\t", "a:\n \t\r\n  b: '1'\n  \t # c\n", "a: {\n\tb: 1\n\t}",
                           "a:\n  # x -> y | z\n  b: '1'\n  \t# c\n"})
    EXPECT_EQ(values(text), (Values{{"a.b", "1"}})) << text;
  EXPECT_EQ(values("a: |\n  x\n\n  \t\n  \t# y\n  \t}\n\t\nb:\n \t\n  c: 1"),
            (Values{{"a", "x\n\n\t\n\t# y\n\t}\n"}, {"b.c", "1"}}));
}

TEST(Yaml, ReadsCharactersAsYaml12Does) {
  for (const std::string text : {"x\u0085y", "x\u2028  y", "x\u2029y", "x\x7f\u0080\u009f\u00a0", "::1", ":8080", "?x",
                                 "a:b", "a &b:c", "a :b", "\U000E0067"}) {
    for (const std::string& scalar : {text, "'" + text + "'", '"' + text + '"'}) {
      EXPECT_EQ(values("a: " + scalar), (Values{{"a", text}}));
      EXPECT_EQ(values("a: [{b: " + scalar + "}, {" + scalar + ": 1}]"),
                (Values{{"a.0.b", text}, {"a.1." + text, "1"}}));
    }
    EXPECT_EQ(values("# " + text + ": 1\na: |-\n  " + text), (Values{{"a", text}}));
  }
  EXPECT_EQ(values(R"(a: {"b":1, "c" :2})"), (Values{{"a.b", "1"}, {"a.c", "2"}}));
  EXPECT_EQ(values(R"(a: "\uD83D\ude00\\ud83d\\ude00\\\ud83d\ude00")"),
            (Values{{"a", "\U0001F600\\ud83d\\ude00\\\U0001F600"}}));
  EXPECT_EQ(values(R"(a: '\uD83D\ude00')"), (Values{{"a", R"(\uD83D\ude00)"}}));
}

TEST(Yaml, MergesMappings) {
  const Values merged{{"a.size", "9"}, {"pool.size", "9"}};
  EXPECT_EQ(values("a: &a {size: 9}\npool: {<<: *a}\n"), merged);
  EXPECT_EQ(values("a: &a {size: 9}\npool: {<<: [*a]}\n"), merged);
  // The mapping's own members win, then earlier sources. Members are replaced, not merged in depth.
  EXPECT_EQ(values("p: {x: {i: 1}, <<: [{x: {j: 2}, y: 2}, {<<: {z: 4}, y: 3, w: 3}], w: ~}"),
            (Values{{"p.x.i", "1"}, {"p.y", "2"}, {"p.z", "4"}}));
  EXPECT_EQ(values("'<<': {a: 1}"), (Values{{"<<.a", "1"}}));
  EXPECT_EQ(why("p:\n  <<: a\n"), "line 2, column 3: a merge key (<<) needs a mapping or a list of mappings");
  EXPECT_THAT(why("<<: {a: 1}\n<<: {b: 1}\n"), StartsWith("line 2, column 1: <<: given twice"));
}

TEST(Yaml, RejectsMistakesWithTheirLine) {
  EXPECT_THAT(why(R"({"db":"mysql"},)"), StartsWith("line 1, column 15: not YAML: "));
  EXPECT_THAT(why("a: 1\nhost: \"db1\nworkers: 8\n"), AllOf(StartsWith("line 2, "), HasSubstr("closing quote")));
  EXPECT_THAT(why("a: 1\nhost: 'db1\n  more\n"), AllOf(StartsWith("line 2, "), HasSubstr("closing quote")));
  EXPECT_THAT(why("host: a\nworkers:8\n"), AllOf(StartsWith("line 2, "), HasSubstr("name: value")));
  EXPECT_THAT(why("workers:8\nhost: a\n"), AllOf(StartsWith("line 1, "), HasSubstr("name: value")));
  EXPECT_THAT(why("workers:\u00A08\nhost: a\n"), HasSubstr("instead of a no-break space"));
  EXPECT_THAT(why("a: [1"), EndsWith("expected ',' or ']' while parsing a flow sequence that starts in line 1 (in a)"));
  EXPECT_THAT(why("a: [1, 2\nb: 3\nc: 4\n"), AllOf(StartsWith("line 2, "), EndsWith("starts in line 1 (in a)")));
  EXPECT_THAT(why("a:\n\tb: 1\n"), AllOf(StartsWith("line 2, "), HasSubstr("tab character")));
  EXPECT_THAT(why("a: 1\nhost: !secret"),
              AllOf(StartsWith("line 2, "), HasSubstr("the tag !secret is unknown"), EndsWith("(in host)")));
  EXPECT_THAT(why("a: !!int x"), HasSubstr("the tag !!int is unknown or does not fit"));
  EXPECT_EQ(why("a: 1\nhost: \xB1\xB1\xBE\xA9"),
            R"(line 2, column 7: not UTF-8 (byte \xb1); save the document as UTF-8)");
  EXPECT_THAT(why("a: 1\0\nb: 2"s), StartsWith("line 1, column 5: NUL character"));
  EXPECT_THAT(why("a: \x1b[0m"), StartsWith(R"(line 1, column 4: control character \x1b)"));
  EXPECT_THAT(why("a: 1\nb: &x:y 1"), AllOf(StartsWith("line 2, "), HasSubstr("an anchor's name")));
  EXPECT_THAT(why("a: 1\nb: c: d"), AllOf(StartsWith("line 2, "), HasSubstr("quote text that contains")));
  EXPECT_THAT(why("a: \U000D003A"), HasSubstr("U+D0000"));
  EXPECT_THAT(why(R"(a: "\U000d005c")"), HasSubstr("U+D0000"));
  EXPECT_THAT(why(R"(a: "\ud83d!")"), HasSubstr("invalid Unicode character escape"));
  EXPECT_THAT(why("a: *b"), EndsWith("the alias *b has no anchor before it"));
  EXPECT_THAT(why("a: &a [*a, {}]\n"), EndsWith("the alias *a is inside its own anchor"));
}

TEST(Yaml, RefusesWhatIsNotOneSetOfValues) {
  EXPECT_EQ(why("a: 1\nb:\n  c: 1\nb.c: 2\n"), "line 4, column 1: b.c: given twice");
  EXPECT_EQ(why("a: 1\na: 2\n"), "line 2, column 1: a: given twice");
  EXPECT_EQ(why("p:\n  a: {x: 1}\n  a: {y: 2}\n"), "line 3, column 3: p.a: given twice");
  EXPECT_EQ(why("a: 1\n---\nb: 2\n"), "line 3, column 1: a second document starts here; expected one");
  EXPECT_EQ(why("[1, 2]"), "line 1, column 1: expected a mapping of names to values, but found a list");
  EXPECT_THAT(why("null"), EndsWith("but found null"));
  EXPECT_EQ(why("{[1]: 2}"), "line 1, column 2: a mapping key is not a scalar; quote text that starts with { or [");
  for (const char* empty : {"", " \n", "\xEF\xBB\xBF", "# exported\n", "---\n"}) {
    EXPECT_THAT(why(empty), StartsWith("the document is empty")) << empty;
  }
}

TEST(Yaml, HasExactLimits) {
  EXPECT_EQ(why("a: 12345", {.bytes_max = 7}), "larger than 7 bytes");
  EXPECT_EQ(why("a: {b: {c: 1}}", {.depth_max = 3}), "line 1, column 12: nested deeper than 3 levels (depth_max)");
  EXPECT_EQ(why("a: {b: [1]}", {.depth_max = 3}), "accepted");
  EXPECT_EQ(why("a: [1, 2]", {.values_max = 4}), "accepted");
  EXPECT_EQ(why("a: [1, 2, 3]", {.values_max = 4}), "line 1, column 11: more than 4 values (values_max)");
  EXPECT_THAT(why("a: &a 12345\nb: *a", {.expanded_bytes_max = 10}),
              EndsWith("more than 10 bytes (expanded_bytes_max)"));
  EXPECT_EQ(why("a: 1", {.depth_max = 101}), "DocumentLimits: depth_max: at most 100");
}

TEST(Yaml, RefusesOversizedInputInLittleMemory) {
  const testing::MemoryCap cap;
  std::string doubling = "a0: &a0 [x, x, x, x, x, x, x, x, x, {}]\n";
  for (int i = 1; i < 30; ++i) {
    doubling += "a" + std::to_string(i) + ": &a" + std::to_string(i) + " [" +
                repeated("*a" + std::to_string(i - 1) + ",", 3) + "]\n";
  }
  const std::string letters(100'000, 'x');
  const std::pair<std::string, const char*> cases[] = {
      {R"({"db":"mysql"},)", "not YAML"},
      {doubling, "more than 10000 values"},
      {"a: &a " + letters + "\nb: [" + repeated("*a, ", 2000) + "]", "expanded_bytes_max"},
      {"a: &a " + letters + "\nb: [" + repeated("{*a : 1}, ", 2000) + "]", "expanded_bytes_max"},
      {"? " + letters + "\n: [" + repeated("1, ", 9000) + "{}]", "expanded_bytes_max"},
      {"a: [" + repeated("1,", 20'000) + "]", "more than 10000 values"},
      {"a: " + repeated("[", 5000) + repeated("]", 5000), "nested deeper than 32"},
      {"a: " + repeated("{", 199'000), "not a scalar"},
      {"a: " + repeated("[", 1'000'000), "nested deeper than 32"},
      {"a: " + repeated("[a: ", 99'000), "nested deeper than 32"},
      {"{a: [" + repeated("1,", 500'000) + "]}", "values_max"},
      {"a:\n" + repeated("- ", 500'000), "nested deeper than 32"},
      {repeated("%TAG !a! b\n", 90'000), "%TAG directives"},
      {"%TAG ! " + letters + "\n---\na: [" + repeated("!a 1,", 9000) + "]", "a tag is longer"},
      {"a: " + repeated(letters, 20), "larger than 1048576 bytes"},
  };
  for (const auto& [text, message] : cases) EXPECT_THAT(why(text), HasSubstr(message)) << text.substr(0, 20);
  // The formats of conclave::sdk are tested here, because its own test program runs threads.
  EXPECT_THAT(error_of(read_json(repeated("[", 1'000'000))), HasSubstr("nested deeper than 32"));
  EXPECT_THAT(error_of(read_json("[" + repeated("1,", 500'000))), HasSubstr("more than 10000 values"));
  EXPECT_THAT(error_of(read_json("{\"" + letters + "\": [" + repeated("{},", 9000))), HasSubstr("expanded_bytes_max"));
  EXPECT_THAT(error_of(read_properties(repeated("a=\n", 300'000))), HasSubstr("more than 10000 values"));
  EXPECT_THAT(error_of(read_env(repeated("a=\n", 300'000))), HasSubstr("more than 10000 values"));
}

struct Settings {
  int workers = 1;
  std::chrono::milliseconds timeout = 1s;
  std::vector<std::string> banks;
  std::optional<double> share;
  std::string host;
};

Result<Settings> bound(const std::string& text) {
  Fields<Settings> fields;
  fields.optional("pool.workers", &Settings::workers, between(1, 64))
      .optional("pool.timeout", &Settings::timeout)
      .optional("banks", &Settings::banks)
      .optional("share", &Settings::share)
      .optional("host", &Settings::host);
  const std::function<Result<Settings>(const ConfigSet&)> bind = yaml_document("app.yaml", fields);
  EXPECT_EQ(error_of(bind(ConfigSet({{"other", ""}}, {}))), "app.yaml: missing");
  return bind(ConfigSet({{"app.yaml", text}}, {}));
}

TEST(Yaml, BindsADocumentOfASet) {
  const auto read = bound("pool: {workers: 0x10, timeout: 2s}\nbanks: ['[a]', b]\nshare: +.5\nhost: 1.10");
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->workers, 16);
  EXPECT_EQ(read->timeout, 2s);
  EXPECT_EQ(read->banks, (std::vector<std::string>{"[a]", "b"}));
  EXPECT_EQ(read->share, 0.5);
  EXPECT_EQ(read->host, "1.10");
  EXPECT_EQ(bound("{}")->workers, 1);
  EXPECT_EQ(bound("pool:\nbanks:\n")->workers, 1);
  EXPECT_EQ(error_of(bound("")), "app.yaml: the document is empty");
  EXPECT_EQ(error_of(bound("pool:\n  workers: 80")),
            R"(app.yaml: line 2: pool.workers: "80" must be between 1 and 64)");
}

TEST(Yaml, RejectsAValueOfTheWrongShape) {
  EXPECT_THAT(error_of(bound("banks:\n- a\n- b\n-\n")), AllOf(HasSubstr("banks"), HasSubstr("empty")));
  EXPECT_EQ(error_of(bound("banks:\n  - a\n  - b\n  -\n")),
            "app.yaml: line 4: banks: item 3 is empty, but each item must be a single value");
  EXPECT_THAT(error_of(bound("banks:\n- a: b\n")), HasSubstr("line 2: banks: item 1 is a mapping"));
  EXPECT_THAT(error_of(bound("banks: {}")), EndsWith("banks: expected a list or a single value, but found a mapping"));
  EXPECT_EQ(error_of(bound("pool:\n  workers: {max: 8}")),
            "app.yaml: line 2: pool.workers: expected a single value, but found a mapping");
  EXPECT_THAT(error_of(bound("host: [a, b]")), EndsWith("host: expected a single value, but found a list"));
  EXPECT_EQ(error_of(bound("pool:\n  workers:8")),
            R"(app.yaml: line 1: pool: expected a mapping that holds pool.workers, but found "workers:8")");
  EXPECT_THAT(error_of(bound("pool:\n- workers: 8")), EndsWith("but found a list"));
}

}  // namespace
}  // namespace conclave
