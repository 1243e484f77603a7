// Untyped text and dotted names, at publishing time and in a reloader.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "document/set_content.h"
#include "typed_check.h"

namespace conclave::flat_keys_test {
namespace {

namespace config = internal::config;
using ::testing::HasSubstr;

std::string message(const Status& status) { return status ? "fits" : status.error().message; }

std::string published(const std::string& rules, const config::TextMap& keys) {
  config::Value mapping{.kind = config::Value::Kind::kMapping};
  for (const auto& [name, text] : keys)
    mapping.members.emplace_back(name, config::Value{.kind = config::Value::Kind::kUntyped, .text = text});
  return message(internal::check_typed(Schema::parse(rules).or_throw(), mapping, config::Layout::kFlat));
}

std::string reloaded(const std::string& rules, const ConfigSet& set) {
  return message(Schema::parse(rules).or_throw().check(set));
}

std::string both(const std::string& rules, const config::TextMap& keys) {
  std::string verdict = published(rules, keys);
  EXPECT_EQ(reloaded(rules, ConfigSet(keys, {})), verdict) << rules;
  return verdict;
}

std::string for_a(const std::string& rules) {
  return R"({"properties": {"a": )" + rules + R"(}, "$defs": {"list": {"type": "array"}}})";
}

TEST(FlatKeys, NestUnderPatternProperties) {
  for (const std::string pattern : {"^pool", "^pool[0-9]+$"}) {
    const std::string rules =
        R"({"patternProperties": {")" + pattern + R"(": {"properties": {"size": {"maximum": 64}}}}})";
    EXPECT_EQ(both(rules, {{"pool1.size", "8"}}), "fits");
    EXPECT_EQ(both(rules, {{"pool1.size", "80"}}), "pool1.size: 80 is more than 64");
    EXPECT_EQ(both(rules, {{"pool1", "on"}, {"pool1.size", "80"}}), "pool1.size: 80 is more than 64");
  }
}

TEST(FlatKeys, NestUnderAdditionalProperties) {
  const char* rules = R"({"properties": {"pools": {"additionalProperties":
      {"type": "object", "required": ["size"], "properties": {"size": {"maximum": 64}}}}}})";
  EXPECT_EQ(both(rules, {{"pools.a.size", "8"}}), "fits");
  EXPECT_EQ(both(rules, {{"pools.a.size", "80"}}), "pools.a.size: 80 is more than 64");
  EXPECT_EQ(reloaded(rules, *read_json(R"({"pools": {"a.example": {"size": 8}}})")), "fits");
}

TEST(FlatKeys, NestForDependenciesAndUnevaluatedProperties) {
  EXPECT_EQ(both(R"({"dependentRequired": {"tls": ["ca"]}})", {{"tls.key", "k"}}), "ca: missing, required by tls");
  const char* rules =
      R"({"anyOf": [{"properties": {"a": {"type": "object"}, "b.c": true}}], "unevaluatedProperties": false})";
  EXPECT_EQ(both(rules, {{"a.x", "1"}, {"b.c", "1"}}), "fits");
  EXPECT_EQ(both(rules, {{"b.c", "1"}, {"b.d", "1"}}), "b.d: is not allowed here");
  EXPECT_EQ(reloaded(rules, *read_json(R"({"b": {"c": 1}})")), "fits");
  EXPECT_EQ(reloaded(rules, *read_json(R"({"b": {"c": 1, "d": 1}})")), "line 1: b.d: is not allowed here");
}

TEST(FlatKeys, KeepTheirDotsWhereNoObjectIsExpected) {
  EXPECT_EQ(both(for_a(R"({"additionalProperties": {"enum": ["info"]}})"), {{"a.org.example", "info"}}), "fits");
  EXPECT_EQ(both(R"({"additionalProperties": {"type": ["string", "object"], "required": ["x"]}})", {{"a.b", "c"}}),
            "fits");
  EXPECT_EQ(both(R"({"patternProperties": {"\\.size$": {"maximum": 9}}})", {{"a.size", "10"}}),
            "a.size: 10 is more than 9");
  EXPECT_EQ(both(for_a(R"({"type": "string"})"), {{"a", "x"}, {"a.level", "y"}}), "fits");
}

TEST(FlatKeys, IndexesFormAListWhenPublished) {
  const std::string rules = for_a(R"({"type": "array", "items": {"properties": {"port": {"maximum": 9}}}})");
  EXPECT_EQ(published(rules, {{"a.0.port", "1"}, {"a.1.port", "2"}}), "fits");
  EXPECT_EQ(published(rules, {{"a.0.port", "1"}, {"a.1.port", "10"}}), "a.1.port: 10 is more than 9");
  EXPECT_THAT(published(rules, {{"a.4000000000.port", "1"}}), HasSubstr("is not of type array"));
}

TEST(FlatKeys, IndexesInBracketsFormAList) {
  const std::string rules = for_a(R"({"properties": {"b": {"type": "array", "items": {"type": "array", "items":
      {"properties": {"port": {"maximum": 9}}}}}, "errors": {"additionalProperties": false}}})");
  EXPECT_EQ(both(rules, {{"a.b[0][0].port", "1"}, {"a.b[1][0].port", "2"}, {"a.errors[404]", "x"}}), "fits");
  EXPECT_EQ(both(rules, {{"a.b[0][0].port", "1"}, {"a.b[1][0].port", "10"}}), "a.b.1.0.port: 10 is more than 9");
  EXPECT_EQ(both(R"({"required": ["a"], "properties": {"a": {"type": "array"}}, "additionalProperties": false})",
                 {{"a[0]", "x"}}),
            "fits");
}

TEST(FlatKeys, IndexesInBracketsNeedNoTypeInTheSchema) {
  for (const std::string type : {"", R"("type": ["object", "array"],)"})
    EXPECT_EQ(both(for_a("{" + type + R"("items": {"maximum": 9}})"), {{"a[0]", "10"}}), "a.0: 10 is more than 9");
  EXPECT_EQ(both(R"({"required": ["a"]})", {{"a[0].host", "x"}}), "fits");
  EXPECT_EQ(both(R"({"additionalProperties": {"items": {"maximum": 9}}})", {{"a[0]", "10"}}), "a.0: 10 is more than 9");
}

TEST(Reloader, AcceptsTheListsThatIndexesFormWhenPublished) {
  const char* rules = R"({"required": ["a"], "properties": {"a": {"type": "array", "items": {"maximum": 9}}}})";
  EXPECT_EQ(both(rules, {{"a.0", "1"}, {"a.1", "2"}}), "fits");
  EXPECT_NE(reloaded(rules, ConfigSet({{"a.0", "1"}, {"a.1", "10"}}, {})), "fits");
}

TEST(FlatKeys, IndexesSatisfyARequiredList) {
  EXPECT_EQ(both(R"({"properties": {"a": {"type": "array"}}, "anyOf": [{"required": ["a"]}]})", {{"a.0.port", "1"}}),
            "fits");
}

TEST(FlatKeys, TenThousandStayWithinTheWorkLimit) {
  const char* rules = R"({"properties": {"tenants": {"additionalProperties": {"patternProperties": {"^pool":
      {"type": "object", "properties": {"size": {"anyOf": [{"const": "auto"}, {"type": "integer"}]}}}}}}}})";
  config::TextMap keys;
  for (int i = 0; i < 10'000; ++i) keys["tenants.customer" + std::to_string(i) + ".pool1.size"] = "8";
  EXPECT_EQ(both(rules, keys), "fits");
}

TEST(FlatText, IsAListForEverySchemaThatApplies) {
  for (
      const std::string& rules :
      {for_a(R"({"$ref": "#/$defs/list", "maxItems": 2})"), for_a(R"({"allOf": [{"maxItems": 2}, {"type": "array"}]})"),
       std::string(
           R"({"properties": {"a": {"type": "array"}}, "if": true, "then": {"properties": {"a": {"maxItems": 2}}}})")}) {
    EXPECT_EQ(both(rules, {{"a", "x, y"}}), "fits");
    EXPECT_EQ(both(rules, {{"a", "x, y, z"}}), "a: 3 items, at most 2 allowed");
  }
}

TEST(FlatText, MatchesOneAlternative) {
  const std::string lists = for_a(R"({"oneOf": [{"type": "array", "items": {"type": "integer"}},
                                                {"type": "array", "items": {"type": "string"}}]})");
  for (const char* text : {"[80, 443]", "80, 443", "80", "http, 443", R"(["80"])"})
    EXPECT_EQ(both(lists, {{"a", text}}), "fits") << text;
  EXPECT_THAT(both(lists, {{"a", "[]"}}), HasSubstr("more than one"));
  EXPECT_EQ(both(R"({"oneOf": [{"properties": {"kind": {"const": "tag"}, "id": {"type": "string"}}},
                               {"properties": {"kind": {"const": "row"}, "id": {"type": "integer"}}}]})",
                 {{"kind", "tag"}, {"id", "8"}}),
            "fits");
}

TEST(FlatText, HasTheFirstTypeThatTheSchemaAllows) {
  const struct {
    const char* rules;
    const char* valid;
    const char* invalid;
  } cases[] = {
      {R"({"not": {"type": "string"}})", "8", "x"},
      {R"({"type": "string", "not": {"type": "number"}, "maxLength": 4})", "1.10", "1.100"},
      {R"({"anyOf": [{"type": "integer", "maximum": 64}, {"type": "string"}]})", "auto", "80"},
      {R"({"anyOf": [{"const": "all"}, {"type": "array"}], "maxItems": 2})", "x, y", "x, y, z"},
      {R"({"if": {"type": "string"}, "then": {"const": "auto"}})", "8", "x"},
      {R"({"type": "array", "items": {"type": "integer"}, "uniqueItems": true})", "1, 2", "16, 0x10"},
      {R"({"type": "array", "items": {"type": "integer"}})", "[1]", R"(["1"])"},
      {R"({"type": "boolean"})", " Yes\r\n", "2"},
      {R"({"enum": [1, "2"]})", "2\n", "3"},
      {R"({"minLength": 4})", "1234", "123"},
  };
  for (const auto& [rules, valid, invalid] : cases) {
    EXPECT_EQ(both(for_a(rules), {{"a", valid}}), "fits") << rules;
    EXPECT_THAT(published(for_a(rules), {{"a", invalid}}), ::testing::StartsWith("a")) << rules;
  }
}

TEST(Reloader, KeepsItsCoercionAndTheKeywordsOfAllDrafts) {
  const ConfigSet set({{"a", "80"}}, {});
  EXPECT_EQ(reloaded(for_a(R"({"anyOf": [{"type": "integer", "maximum": 64}, {"type": "string"}]})"), set), "fits");
  EXPECT_EQ(reloaded(R"({"$schema": "http://json-schema.org/draft-07/schema#", "definitions": {"any": {}},
                         "properties": {"a": {"$ref": "#/definitions/any", "maximum": 64}}})",
                     set),
            "a: 80 is more than 64");
}

TEST(FlatKeys, WorkIsLimited) {
  std::string name = "a";
  for (int i = 0; i < 100'000; ++i) name += ".a";
  EXPECT_THAT(both(R"({"additionalProperties": {"$ref": "#"}})", {{name, "1"}}), HasSubstr("work limit"));
  EXPECT_THAT(both(for_a(R"({"anyOf": [{"$ref": "#/properties/a"}]})"), {{"a", "1"}}), HasSubstr("work limit"));
}

}  // namespace
}  // namespace conclave::flat_keys_test
