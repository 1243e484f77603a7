// Schemas, field binding and all document formats together.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "conclave/schema.h"
#include "conclave/toml.h"
#include "conclave/yaml.h"
#include "sdk/cpp/tests/support/test_documents.h"
#include "sdk/cpp/tests/support/test_memory_cap.h"

namespace conclave {
namespace {

using ::testing::EndsWith;
using testing::error_of;
using ::testing::HasSubstr;
using testing::repeated;
using Values = testing::DocumentValues;

struct Settings {
  int size = 1;
  int workers = 1;
  std::uint64_t id = 0;
  std::string level;
};

Fields<Settings> fields() {
  return Fields<Settings>()
      .optional("pool.size", &Settings::size)
      .optional("workers", &Settings::workers)
      .optional("id", &Settings::id)
      .optional("level", &Settings::level);
}

Schema schema(const std::string& text) { return Schema::parse(text).or_throw(); }

std::string check(const std::string& rules, const Result<ConfigSet>& set) {
  return error_of(schema(rules).check(*set));
}

TEST(YamlSchema, AppliesItsRulesToWhatAFieldWouldRead) {
  const auto verdict = [](const std::string& rules, const std::string& yaml) {
    const Status checked = Schema::parse(rules).or_throw().check(read_yaml(yaml).or_throw());
    return checked ? "valid" : checked.error().message;
  };
  const std::string tls = R"({"if": {"properties": {"tls": {"const": true}}}, "then": {"required": ["ca"]}})";
  EXPECT_EQ(verdict(tls, "tls: yes"), "ca: missing");
  EXPECT_EQ(verdict(tls, "tls: no"), "valid");
  const auto for_a = [](const std::string& rule) { return R"({"properties": {"a": )" + rule + "}}"; };
  EXPECT_THAT(verdict(for_a(R"({"minLength": 8})"), "a: 1234"), EndsWith("4 characters, at least 8 required"));
  EXPECT_THAT(verdict(for_a(R"({"pattern": "^v"})"), "a: true"), EndsWith("does not match ^v"));
  EXPECT_EQ(verdict(for_a(R"({"anyOf": [{"type": "integer"}, {"type": "string"}], "pattern": "%$"})"), "a: 2"),
            "valid");
  EXPECT_EQ(verdict(for_a(R"({"not": {"type": "string"}})"), "a: 8"), "valid");
  const std::string list = for_a(R"({"type": "array", "items": {"maximum": 9, "items": {"maximum": 9}}})");
  EXPECT_EQ(verdict(list, "a[0]: 1\na[1]: 9"), "valid");
  EXPECT_THAT(verdict(list, "a[0]: 1\na[1]: 10"), EndsWith("a.1: 10 is more than 9"));
  EXPECT_THAT(verdict(list, "a: {0: 1}"), EndsWith("is not of type array"));
}

TEST(SchemaOfDocument, NestedAndDottedRulesApplyToEveryFormat) {
  for (
      const char* rules :
      {R"({"properties": {"pool": {"properties": {"size": {"maximum": 64}}}}})",
       R"({"required": ["pool"], "additionalProperties": false, "properties": {"pool": {"$ref": "#/$defs/pool"}},
            "$defs": {"pool": {"type": "object", "required": ["size"], "properties": {"size": {"type": "integer", "maximum": 64}}}}})",
       R"({"required": ["pool.size"], "additionalProperties": false, "properties": {"pool.size": {"type": "integer", "maximum": 64}}})"}) {
    for (const std::string size : {"9", "999"}) {
      const auto expected = [&](const std::string& line) {
        return size == "9" ? "accepted" : line + "pool.size: 999 is more than 64";
      };
      EXPECT_EQ(check(rules, read_yaml("pool:\n  size: " + size)), expected("line 2: ")) << rules;
      EXPECT_EQ(check(rules, read_yaml("\npool.size: " + size)), expected("line 2: ")) << rules;
      EXPECT_EQ(check(rules, read_json("{\"pool\":\n{\"size\": " + size + "\n}}")), expected("line 2: ")) << rules;
      EXPECT_EQ(check(rules, read_toml("[pool]\nsize = " + size)), expected("line 2: ")) << rules;
      EXPECT_EQ(check(rules, read_properties("#\npool.size=" + size)), expected("line 2: ")) << rules;
      EXPECT_EQ(check(rules, read_env("#\npool.size=" + size)), expected("line 2: ")) << rules;
      EXPECT_EQ(check(rules, ConfigSet({{"pool.size", size}}, {})), expected("")) << rules;
    }
    EXPECT_EQ(error_of(yaml_document(
                  "app", with_schema(schema(rules), fields()))(ConfigSet({{"app", "pool: {size: 999}"}}, {}))),
              "app: line 1: pool.size: 999 is more than 64");
  }
}

TEST(SchemaOfDocument, DotsThatTheSchemaDoesNotMentionStayInTheName) {
  const char* hosts =
      R"({"properties": {"hosts": {"additionalProperties": {"type": "integer"}}, "log": {"enum": ["on"]}}})";
  EXPECT_EQ(check(hosts, read_yaml("hosts: {a.example: 1}\nlog.level: x")), "accepted");
  EXPECT_EQ(check(R"({"properties": {"servers.0.port": {"maximum": 9}}})", read_yaml("servers: [{port: 10}]")),
            "line 1: servers.0.port: 10 is more than 9");
}

TEST(SchemaOfDocument, UnquotedYamlTakesTheTypeThatTheSchemaAsksFor) {
  const auto value = [](const std::string& rules, const std::string& yaml) {
    return check(R"({"properties": {"a": )" + rules + "}}", read_yaml("a: " + yaml));
  };
  EXPECT_EQ(value(R"({"type": "string"})", "1.10"), "accepted");
  EXPECT_EQ(value(R"({"type": "boolean"})", "Yes"), "accepted");
  EXPECT_EQ(value(R"({"enum": [1, 16]})", "0x10"), "accepted");
  EXPECT_EQ(value(R"({"const": [1, {"b": true}]})", "[1, {b: true}]"), "accepted");
  EXPECT_EQ(value(R"({"oneOf": [{"type": "integer"}, {"type": "string"}]})", "8"), "accepted");
  EXPECT_THAT(value(R"({"type": ["string", "integer"], "maximum": 5})", "8"), EndsWith("a: 8 is more than 5"));
  EXPECT_THAT(value(R"({"type": "integer"})", "'8'"), EndsWith(R"(a: "8" is not of type integer)"));
  EXPECT_THAT(value(R"({"enum": [1, true]})", "2"), EndsWith("is not one of 1, true"));
}

TEST(SchemaOfDocument, AcceptsWhatBindingAccepts) {
  const Schema rules =
      schema(R"({"properties": {"workers": {"type": "integer"}, "id": {"type": "integer", "minimum": 1},
                                                 "level": {"type": "string", "enum": ["debug", "info"]}}})");
  const std::string text =
      "\xEF\xBB\xBF"
      R"({"workers": 8.0, "id": 18446744073709551615, "level": "debug"})";
  const ConfigSet document({{"app", text}}, {});
  const ConfigSet keys({{"workers",
                         "\xEF\xBB\xBF"
                         "8\n"},
                        {"id", " 18446744073709551615"},
                        {"level", "debug\n"},
                        {"extra", ""}},
                       {});
  for (const Result<Settings>& read :
       {with_schema("app", rules, yaml_document("app", fields()))(document),
        json_document("app", with_schema(rules, fields()))(document), with_schema(rules, fields())(keys)}) {
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(read->workers, 8);
    EXPECT_EQ(read->id, 18446744073709551615U);
    EXPECT_EQ(read->level, "debug");
  }
  EXPECT_EQ(keys.unread(), std::vector<std::string>{"extra"});
}

TEST(SchemaOfDocument, RefusesExplosivePatternsInLittleMemory) {
  const testing::MemoryCap cap;
  const auto search = [](const std::string& pattern, const std::string& text) {
    return error_of(schema(R"({"pattern": ")" + pattern + "\"}").check_document('"' + text + '"'));
  };
  EXPECT_THAT(search("^(a+)+$", repeated("a", 60) + "!"), HasSubstr("exceeds the work or memory limit"));
  EXPECT_THAT(search("^(a|b)*$", repeated("a", 1'000'000)), HasSubstr("exceeds the work or memory limit"));
  EXPECT_THAT(search("[ab]*[cd]", repeated("a", 1'000'000)), HasSubstr("exceeds the work or memory limit"));
  EXPECT_THAT(search("a{60000}", repeated(repeated("a", 59'999) + "b", 17)),
              HasSubstr("exceeds the work or memory limit"));
  EXPECT_THAT(error_of(schema(R"({"not": {"pattern": "^(a+)+$"}})").check_document('"' + repeated("a", 60) + "!\"")),
              HasSubstr("exceeds"));
  EXPECT_EQ(search("^[a-z]+$", repeated("a", 1'000'000)), "accepted");
  EXPECT_EQ(error_of(schema("true").check_document("[" + repeated("0,", 520'000) + "0]")), "accepted");
}

// A string in double quotes that every format here reads the same way.
std::string escaped(const std::string& text) {
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\' || c == '\n') out += '\\';
    out += c == '\n' ? 'n' : c;
  }
  return out + '"';
}

TEST(Documents, RandomSettingsReadTheSameInEveryFormat) {
  const std::vector<std::string> pieces{"a",  "8", " ", ",", "\"", "'", "\\", "\n",   "#",
                                        ": ", "[", "]", "{", "=",  "é", "😀",  "null", "\uFEFF"};
  std::mt19937 random(16);
  const auto text = [&] {
    std::string out;
    for (auto count = random() % 6; count > 0; --count) out += pieces[random() % pieces.size()];
    return out;
  };
  for (int round = 0; round < 300; ++round) {
    const std::string host = text();
    const std::vector<std::string> banks{text(), text(), text()};
    const std::string list = "[" + escaped(banks[0]) + ", " + escaped(banks[1]) + ", " + escaped(banks[2]) + "]";
    for (const auto& set : {read_json(R"({"db": {"host": )" + escaped(host) + R"(}, "banks": )" + list + "}"),
                            read_yaml("db:\n  host: " + escaped(host) + "\nbanks: " + list),
                            read_toml("banks = " + list + "\n[db]\nhost = " + escaped(host)),
                            read_env("db.host=" + escaped(host) + "\nbanks=" + escaped(list))}) {
      ASSERT_TRUE(set) << set.error().message << ": " << escaped(host) << list;
      ASSERT_EQ(set->values().size(), 2U);
      EXPECT_EQ(*set->find("db.host"), host);
      EXPECT_EQ(*internal::parse_list(*set->find("banks")), banks);
    }
  }
}

}  // namespace
}  // namespace conclave
