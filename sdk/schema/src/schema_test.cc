#include "conclave/schema.h"

#include <gtest/gtest.h>

#include <string>

#include "document/set_content.h"

namespace conclave {
namespace {

std::string fault_of_schema(const std::string& text) {
  const auto schema = Schema::parse(text);
  return schema ? "accepted" : schema.error().message;
}

std::string check(const std::string& schema_text, const std::string& json) {
  const auto schema = Schema::parse(schema_text);
  if (!schema) return schema.error().message;
  const auto checked = schema->check_document(json);
  return checked ? "fits" : checked.error().message;
}

constexpr const char* kService = R"({
  "$schema": "https://json-schema.org/draft/2020-12/schema",
  "type": "object",
  "required": ["pool"],
  "properties": {
    "pool": {
      "type": "object",
      "properties": {"workers": {"type": "integer", "minimum": 1, "maximum": 64}},
      "additionalProperties": false
    },
    "servers": {"type": "array", "items": {"$ref": "#/$defs/server"}, "uniqueItems": true},
    "mode": {"enum": ["fast", "safe"]}
  },
  "$defs": {"server": {"type": "object", "required": ["host"], "properties": {"host": {"pattern": "^[a-z.]+$"}}}}
})";

TEST(Schema, NamesThePlaceAndWhatIsWrong) {
  EXPECT_EQ(check(kService, R"({"pool": {"workers": 8}, "servers": [{"host": "a.b"}], "mode": "fast"})"), "fits");
  EXPECT_EQ(check(kService, "{}"), "pool: missing");
  EXPECT_EQ(check(kService, "[1]"), "[1] is not of type object");
  EXPECT_EQ(check(kService, R"({"pool": {"workers": 80}})"), "line 1: pool.workers: 80 is more than 64");
  EXPECT_EQ(check(kService, R"({"pool": {"workers": "8"}})"), "line 1: pool.workers: \"8\" is not of type integer");
  EXPECT_EQ(check(kService, R"({"pool": {"wrkers": 8}})"), "line 1: pool.wrkers: is not allowed here");
  EXPECT_EQ(check(kService, R"({"pool": {}, "mode": "slow"})"),
            "line 1: mode: \"slow\" is not one of \"fast\", \"safe\"");
  EXPECT_EQ(check(kService, R"({"pool": {}, "servers": [{"host": "a"}, {"host": "B"}]})"),
            "line 1: servers.1.host: \"B\" does not match ^[a-z.]+$");
  EXPECT_EQ(check(kService, R"({"pool": {}, "servers": [{"host": "a"}, {"host": "a"}]})"),
            "line 1: servers.1: {\"host\":\"a\"} is a duplicate");
  EXPECT_EQ(check(R"({"anyOf": [{"type": "integer"}, {"const": "auto"}]})", "\"x\""),
            "\"x\" is not of type integer; or \"x\" is not \"auto\"");
  EXPECT_EQ(check(R"({"type": ["integer", "null"]})", "[]"), "[] is not of type integer or null");
  EXPECT_EQ(check(R"({"maxLength": 2})", "\"" + std::string(100, 'x') + "\""), "100 characters, at most 2 allowed");
}

TEST(Schema, RefusesABadSchema) {
  EXPECT_EQ(fault_of_schema("{").substr(0, 36), "Schema: line 1, column 1: not JSON: ");
  EXPECT_EQ(fault_of_schema("[]"), "Schema: [] is not a schema (an object, true or false)");
  EXPECT_EQ(fault_of_schema(R"({"properties": {"a": {"minimum": "1"}}})"),
            "Schema: properties.a.minimum: \"1\" is not a number");
  EXPECT_EQ(fault_of_schema(R"({"type": "int"})"),
            "Schema: type: \"int\" is not array, boolean, integer, null, number, object or string");
  EXPECT_EQ(fault_of_schema(R"({"pattern": "["})").substr(0, 50),
            "Schema: pattern: \"[\" is not a regular expression: ");
  EXPECT_EQ(fault_of_schema(R"({"$ref": "#/$defs/none"})"),
            "Schema: $ref: \"#/$defs/none\" is not a location in this schema, such as #/$defs/NAME");
  EXPECT_EQ(fault_of_schema(R"({"$dynamicRef": "#a"})"), "Schema: $dynamicRef: is not supported");
  EXPECT_EQ(fault_of_schema(R"({"type": "object", "type": "array"})"), "Schema: line 1, column 25: type: given twice");
  EXPECT_EQ(fault_of_schema(R"({"x-note": [1], "format": "email"})"), "accepted");
  // A schema only because the reference says so.
  EXPECT_EQ(fault_of_schema(R"({"$ref": "#/parts/0", "parts": [{"minLength": -1}]})"),
            "Schema: #/parts/0.minLength: -1 is not a whole number of 0 or more");
}

TEST(Schema, FetchesNothing) {
  EXPECT_EQ(fault_of_schema(R"({"items": {"$ref": "http://127.0.0.1:1/server.json"}})"),
            "Schema: items.$ref: \"http://127.0.0.1:1/server.json\" is not in this schema, and external references are "
            "not fetched: copy it into $defs and refer to #/$defs/NAME");
}

TEST(Schema, HasLimits) {
  const std::string deep = std::string(65, '[') + std::string(65, ']');
  EXPECT_NE(check("true", deep).find("nested deeper than 64"), std::string::npos) << check("true", deep);
  EXPECT_NE(check("true", std::string(100000, '[')), "fits");
  EXPECT_EQ(check("true", "\"" + std::string(1 << 20, 'x') + "\""), "larger than 1048576 bytes");
  const std::string endless = "the schema recurses infinitely or exceeds the validation work limit";
  EXPECT_EQ(check(R"({"$ref": "#"})", "1"), endless);
  EXPECT_EQ(check(R"({"not": {"$ref": "#"}})", "1"), endless);
  std::string doubling = R"({"$ref": "#/$defs/0", "$defs": {"40": true)";
  for (int i = 0; i < 40; ++i) {
    const std::string next = R"({"$ref": "#/$defs/)" + std::to_string(i + 1) + "\"}";
    doubling += ", \"" + std::to_string(i) + R"(": {"allOf": [)" + next + ", " + next + "]}";
  }
  EXPECT_EQ(check(doubling + "}}", "1"), endless);
  EXPECT_EQ(check(R"({"pattern": "^(a|b|ab)*c$"})", "\"" + std::string(200000, 'a') + "\""),
            "matching \"" + std::string(59, 'a') + "... against ^(a|b|ab)*c$ exceeds the work or memory limit");
}

TEST(Schema, SearchesALongTextForAPatternInOnePass) {
  const std::string text(200000, 'a');
  EXPECT_EQ(check(R"({"pattern": ".*x"})", "\"" + text + "\"").substr(0, 4), "\"aaa");
  EXPECT_EQ(check(R"({"pattern": ".*x"})", "\"" + text + "\\nax\""), "fits");
  EXPECT_EQ(check(R"({"pattern": "^b|c$"})", R"("ab\nb")"), R"("ab\nb" does not match ^b|c$)");
  EXPECT_EQ(check(R"({"pattern": "^b|c$"})", R"("a\nc")"), "fits");
  EXPECT_EQ(check(R"({"pattern": "\\bb\\b"})", R"("a b")"), "fits");
  EXPECT_EQ(check(R"({"pattern": "\\bb\\b"})", R"("ab")"), R"("ab" does not match \bb\b)");
  EXPECT_EQ(check(R"({"pattern": "^b$"})", R"("b\n")"), R"("b\n" does not match ^b$)");
  EXPECT_EQ(check(R"({"pattern": "^.\\u00e9\\p{L}(?!x)$"})", R"("€éж")"), "fits");
  EXPECT_NE(fault_of_schema(R"({"pattern": "a)(b"})"), "accepted");
}

TEST(Schema, RefusesPatternsThatWouldTakeTheWholeStack) {
  const auto of_length = [](std::size_t bytes) { return R"({"pattern": ")" + std::string(bytes, 'a') + "\"}"; };
  EXPECT_EQ(fault_of_schema(of_length(4096)), "accepted");
  const std::string fault = fault_of_schema(of_length(1'000'000));
  EXPECT_TRUE(fault.ends_with("... is longer than 4096 bytes")) << fault;
}

std::string alternatives(const std::string& one) {
  std::string schema = R"({"anyOf": [)" + one;
  for (int i = 1; i < 30'000; ++i) schema += "," + one;
  return schema + "]}";
}

// Each of these would take minutes or hours if the work were not counted, or grew with what a message leaves out.
TEST(Schema, ALargeDocumentMayMeetManyAlternatives) {
  const std::string text = "\"" + std::string(1'000'000, 'x') + "\"";
  std::string list = "[0";
  for (int i = 1; i < 100'000; ++i) list += "," + std::to_string(i);
  list += "]";
  const std::string fault = "\"" + std::string(59, 'x') + "... is not of type integer";
  EXPECT_EQ(check(alternatives(R"({"type": "integer"})"), text), fault + "; or " + fault + "; or " + fault);
  const std::string too_much = "the schema recurses infinitely or exceeds the validation work limit";
  EXPECT_EQ(check(alternatives(R"({"maxLength": 9})"), text), too_much);
  EXPECT_EQ(check(alternatives(R"({"pattern": "^y"})"), text), too_much);
  EXPECT_EQ(check(alternatives(R"({"maxItems": 9})"), list), too_much);
  EXPECT_EQ(check(alternatives(R"({"not": {"uniqueItems": true}})"), list), too_much);
  const std::string constant = R"({"$defs": {"a": {"const": )" + list + R"(}}, "allOf": [{"$ref": "#/$defs/a"})";
  EXPECT_EQ(check(constant + "]}", list), "fits");
  std::string often = constant;
  for (int i = 0; i < 10'000; ++i) often += R"(,{"$ref": "#/$defs/a"})";
  EXPECT_EQ(check(often + "]}", list), too_much);
}

TEST(Schema, ShowsTheBeginningOfWhatIsLong) {
  const auto shown = [](const std::string& json) { return check(R"({"type": "null"})", json); };
  const std::string rest = "... is not of type null";
  std::string euros = "\"";
  for (int i = 0; i < 30; ++i) euros += "€";
  EXPECT_EQ(shown(euros + "\""), euros.substr(0, 58) + rest) << "cut between characters";
  std::string ones = "[[1,1,1,1,1,1,1,1,1]";
  for (int i = 0; i < 10; ++i) ones += ",[1,1,1,1,1,1,1,1,1]";
  EXPECT_EQ(shown(ones + "]"), ones.substr(0, 60) + rest);
  EXPECT_EQ(shown(R"({"a":{"b":[true,null,1.5,"c"]}})"), R"({"a":{"b":[true,null,1.5,"c"]}} is not of type null)");
  std::string numbers = "0";
  for (int i = 1; i < 30; ++i) numbers += ", " + std::to_string(i);
  EXPECT_EQ(check(R"({"enum": [)" + numbers + "]}", "-1"),
            "-1 is not one of " + numbers.substr(0, numbers.find(", 20")) + ", ...");
}

TEST(Schema, LongListsMayHaveToBeUnique) {
  std::string list = "[0";
  for (int i = 1; i < 50'000; ++i) list += "," + std::to_string(i);
  EXPECT_EQ(check(R"({"uniqueItems": true})", list + "]"), "fits");
  EXPECT_EQ(check(R"({"uniqueItems": true})", list + ",7.0,3]"), "line 1: 50000: 7.0 is a duplicate");
  const std::string mixed = R"([null, false, true, 0, 1, "", "1", [], [1], [1, 2], {}, {"a": 1}, {"a": 2}, {"b": 1})";
  EXPECT_EQ(check(R"({"uniqueItems": true})", mixed + "]"), "fits");
  EXPECT_EQ(check(R"({"uniqueItems": true})", mixed + R"(, {"a": 2.0}])"), "line 1: 14: {\"a\":2.0} is a duplicate");
}

TEST(Schema, ChecksTheKeysOfAPrefix) {
  const auto schema = Schema::parse(R"({
    "required": ["workers"],
    "properties": {
      "workers": {"type": "integer", "maximum": 64}, "share": {"type": "number", "exclusiveMaximum": 1},
      "banks": {"type": "array", "minItems": 2, "items": {"type": "string", "minLength": 2}},
      "ports": {"type": "array", "items": {"type": "integer"}}, "debug": {"type": "boolean"}, "name": {"type": "string"}
    }, "additionalProperties": false
  })");
  ASSERT_TRUE(schema) << schema.error().message;
  const auto check = [&](std::map<std::string, std::string, std::less<>> values) {
    const auto checked = schema->check(ConfigSet(std::move(values), {}));
    return checked ? "fits" : checked.error().message;
  };
  EXPECT_EQ(check({{"workers", "8"},
                   {"share", "0.5"},
                   {"banks", "north, south"},
                   {"ports", "1, 2"},
                   {"debug", "yes"},
                   {"name", "8"}}),
            "fits");
  EXPECT_EQ(check({{"workers", "80"}}), "workers: 80 is more than 64");
  EXPECT_EQ(check({{"workers", "eight"}}), "workers: \"eight\" is not of type integer");
  EXPECT_EQ(check({{"workers", "8"}, {"banks", "north"}}), "banks: 1 items, at least 2 required");
  EXPECT_EQ(check({{"workers", "8"}, {"ports", "1, x"}}), "ports.1: \"x\" is not of type integer");
  EXPECT_EQ(check({{"workers", "8"}, {"wrkers", "8"}}), "wrkers: is not allowed here");
  EXPECT_EQ(check({}), "workers: missing");
}

TEST(Schema, StandsBeforeABind) {
  const auto schema = Schema::parse(R"({"properties": {"workers": {"maximum": 64}}})");
  ASSERT_TRUE(schema) << schema.error().message;
  const auto size = [](const ConfigSet& set) -> Result<std::size_t> { return set.find("app.json")->size(); };
  const std::function<Result<std::size_t>(const ConfigSet&)> bind = with_schema("app.json", *schema, size);
  EXPECT_EQ(*bind(ConfigSet({{"app.json", R"({"workers": 8})"}}, {})), 14u);
  EXPECT_EQ(bind(ConfigSet({{"app.json", R"({"workers": 80})"}}, {})).error().message,
            "app.json: line 1: workers: 80 is more than 64");
  EXPECT_EQ(bind(ConfigSet({{"app.json", "workers: 8"}}, {})).error().message.substr(0, 38),
            "app.json: line 1, column 1: not JSON: ");
  EXPECT_EQ(bind(ConfigSet({{"other", ""}}, {})).error().message, "app.json: missing");

  const auto all = Schema::parse(R"({"required": ["app.json"]})");
  ASSERT_TRUE(all) << all.error().message;
  const std::function<Result<std::size_t>(const ConfigSet&)> whole = with_schema(*all, size);
  EXPECT_EQ(*whole(ConfigSet({{"app.json", "x"}}, {})), 1u);
  EXPECT_EQ(whole(ConfigSet({{"other", ""}}, {})).error().message, "app.json: missing");
}

}  // namespace
}  // namespace conclave
