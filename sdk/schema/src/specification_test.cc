// Verdicts on documents that have their own types. tests/schema compares many more with python-jsonschema.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>
#include <string>

#include "typed_check.h"

namespace conclave::specification_test {
namespace {

namespace config = internal::config;
using ::testing::HasSubstr;

std::string verdict(const std::string& rules, const std::string& json) {
  const auto schema = Schema::parse(rules);
  if (!schema) return schema.error().message;
  const auto tree = config::read_tree(config::parse_json, json, {}).or_throw();
  const Status checked = internal::check_typed(*schema, tree, config::Layout::kNested);
  EXPECT_EQ(schema->check_document(json).has_value(), checked.has_value());
  return checked ? "fits" : checked.error().message;
}

void expect_verdicts(const std::string& rules, const std::string& valid, const std::string& invalid) {
  EXPECT_EQ(verdict(rules, valid), "fits") << rules;
  EXPECT_THAT(verdict(rules, invalid), ::testing::Not(::testing::AnyOf("fits", HasSubstr("exceeds")))) << rules;
}

std::string with_pattern(const std::string& pattern) {
  std::string rules = R"({"pattern": ")";
  for (const char c : pattern) rules.append(c == '\\' ? 2 : 1, c);
  return rules + "\"}";
}

void expect_matches(const std::string& pattern, const std::string& valid, const std::string& invalid) {
  expect_verdicts(with_pattern(pattern), '"' + valid + '"', '"' + invalid + '"');
}

TEST(TypedDocument, IsNeitherCoercedNorRegrouped) {
  expect_verdicts(R"({"properties": {"hosts": {"type": "array"}}})", R"({"hosts": ["a"]})", R"({"hosts": "a"})");
  expect_verdicts(R"({"type": "string"})", R"("1.10")", "1.10");
  expect_verdicts(R"({"not": {"type": "string"}})", "8", R"("8")");
  expect_verdicts(R"({"oneOf": [{"items": {"type": "integer"}}, {"items": {"type": "string"}}]})", "[80, 443]", "[]");
  expect_verdicts(R"({"required": ["a.b"]})", R"({"a.b": 1})", R"({"a": {"b": 1}})");
}

TEST(TypedDocument, MultiplesAreExactInDecimal) {
  expect_verdicts(R"({"multipleOf": 0.01})", "19.99", "1e-20");
  expect_verdicts(R"({"multipleOf": 1})", "1e308", "100000000000000.5");
  expect_verdicts(R"({"multipleOf": 5})", "18446744073709551615", "18446744073709551614");
}

TEST(TypedDocument, InfinityAndNanEscapeNoLimit) {
  using Limits = std::numeric_limits<long double>;
  for (const long double number : {Limits::infinity(), Limits::quiet_NaN()}) {
    const auto fits = [&](const char* rules) {
      const config::Value value{.kind = config::Value::Kind::kNumber, .number = number};
      return internal::check_typed(Schema::parse(rules).or_throw(), value, config::Layout::kNested).has_value();
    };
    EXPECT_TRUE(fits(R"({"type": "number"})"));
    for (const char* rules : {R"({"type": "integer"})", R"({"maximum": 9})", R"({"multipleOf": 2})", R"({"const": 0})"})
      EXPECT_FALSE(fits(rules)) << rules << number;
  }
}

TEST(TypedDocument, FollowsTheDeclaredDraft) {
  const std::string rest = R"("$ref": "#/definitions/a", "maxItems": 1, "definitions": {"a": {"type": "array"}}})";
  expect_verdicts("{" + rest, "[1]", "[1, 2]");
  expect_verdicts(R"({"$schema": "http://json-schema.org/draft-07/schema#", )" + rest, "[1, 2]", "1");
  expect_verdicts(R"({"$schema": "http://json-schema.org/draft-04/schema#", "minimum": 1, "exclusiveMinimum": true})",
                  "2", "1");
  EXPECT_EQ(verdict(R"({"not": {"$id": "a", "$schema": "http://json-schema.org/draft-07/schema#"}})", "1"),
            "Schema: not.$schema: a draft other than that of the root is not supported");
}

TEST(TypedDocument, OnlyMatchingSubschemasEvaluate) {
  expect_verdicts(R"({"anyOf": [true, {"properties": {"a": {"const": 1}}}], "unevaluatedProperties": false})",
                  R"({"a": 1})", R"({"a": 2})");
  expect_verdicts(R"({"contains": {"const": 1}, "unevaluatedItems": false})", "[1, 1]", "[1, 2]");
  expect_verdicts(R"({"$schema": "https://json-schema.org/draft/2019-09/schema",
                      "items": [true], "contains": {"const": 1}, "unevaluatedItems": false})",
                  "[1]", "[1, 1]");
}

TEST(SchemaReference, FindsAnchorsAndIdentifiers) {
  expect_verdicts(R"({"$ref": "#port", "$defs": {"a": {"$anchor": "port", "maximum": 9}}})", "9", "10");
  expect_verdicts(R"({"$id": "https://example.org/a/root", "$ref": "../b/part", "$defs": {"x": false,
                      "part": {"$id": "/b/part", "$ref": "#/$defs/x", "$defs": {"x": {"maximum": 9}}}}})",
                  "9", "10");
  expect_verdicts(R"({"items": {"$id": "label", "$ref": "#/$defs/x"}, "$defs": {"x": {"maximum": 9}}})", "[9]", "[10]");
  EXPECT_EQ(verdict(R"({"$ref": "#a", "$defs": {"1": {"$anchor": "a"}, "2": {"$anchor": "a"}}})", "1"),
            R"(Schema: $ref: "#a" names more than one subschema)");
  EXPECT_THAT(verdict(R"({"$ref": "#a", "const": {"$anchor": "a"}})", "1"), HasSubstr("is not a location"));
}

TEST(SchemaPattern, FollowsEcma262) {
  expect_matches(R"(^\S+$)", R"(a\u0085b)", R"(a\u00a0b)");
  expect_matches(R"(^[^\S\n]$)", R"(\ufeff)", R"(\n)");
  expect_matches(R"(^\p{Letter}+$)", "éж", "é1");
  expect_matches(R"(^\u{e9}\ud83d\ude00{2}$)", "é😀😀", "é😀");
  expect_matches(R"(^\P{Ll}*\P{Lu}$)", "12", "1A");
  expect_matches(R"(^[]?[^\W\p{Nd}]$)", "a", "ж");
  expect_matches("^.$", R"(\u000b)", R"(\u2028)");
  expect_matches(R"(\v)", R"(\u000b)", R"(\n)");
  expect_matches(R"(\Wa)", R"(\r\na)", "aa");
  expect_matches(R"(^[\w-.]+[.:.]$)", "a-b.c:", "a,b:");
}

TEST(SchemaPattern, KeepsTheExtensionsOfPcre2) {
  expect_matches(R"((?i)\A[[:alpha:].]b\Q.\s\E\z)", R"(aB.\\s)", R"(1B.\\s)");
  expect_matches("(?s)^a.b$", R"(a\rb)", "ab");
  expect_matches("(?m)^a$", R"(b\r\na\r\n)", "ba");
}

TEST(SchemaPattern, CountsLargeRepeats) {
  expect_matches("^([a-z]|-){1,2048}$", std::string(2048, 'a'), std::string(2049, 'a'));
  expect_matches("^([a-z]|-){1,65535}$", std::string(5000, 'a'), "a!");
  expect_matches(R"(^[\s\S]{2,100000}$)", std::string(100'000, 'a'), std::string(100'001, 'a'));
  expect_matches("^.{2,100000}$", std::string(2047, 'a'), "a");
}

TEST(SchemaPattern, LargeRepeatsStayWithinLimits) {
  EXPECT_THAT(verdict(with_pattern("((a|b){2000}){2000}"), "1"), HasSubstr("too large"));
  EXPECT_THAT(verdict(with_pattern("(a){1,60000}[bc]"), '"' + std::string(50'000, 'a') + '"'), HasSubstr("exceeds"));
  std::string many = R"({"allOf": [true)";
  for (int i = 0; i < 100; ++i) many += ',' + with_pattern("(a|b){60000}" + std::to_string(i));
  EXPECT_THAT(verdict(many + "]}", "1"), HasSubstr("the compiled patterns need more than"));
}

}  // namespace
}  // namespace conclave::specification_test
