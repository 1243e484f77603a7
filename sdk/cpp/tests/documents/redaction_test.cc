// What the log shows of an error from each reader, a field, a schema and the application.
#include "document/redaction.h"

#include <gtest/gtest.h>

#include "conclave/fields.h"
#include "conclave/schema.h"
#include "conclave/toml.h"
#include "conclave/yaml.h"

namespace conclave {
namespace {

using internal::config::without_values;

struct Database {
  int pin = 0;
  std::vector<std::string> hosts;
};

Fields<Database> database_fields() {
  return Fields<Database>().optional("pin", &Database::pin).optional("hosts", &Database::hosts);
}

template <class Bind>
Error rejection(const Bind& bind, const std::string& text) {
  return bind(ConfigSet({{"db", text}}, {})).error();
}

std::string logged_by_schema(const std::string& schema, const std::string& document) {
  return without_values(rejection(with_schema("db", Schema::parse(schema).or_throw(), database_fields()), document));
}

TEST(Redaction, Readers) {
  const auto yaml = yaml_document("db", database_fields());
  EXPECT_EQ(without_values(rejection(yaml, "pin: *secret")),
            "db: line 1, column 6: the alias <value> has no anchor before it");
  EXPECT_EQ(without_values(rejection(yaml, "secret")),
            "db: line 1, column 1: expected a mapping of names to values, but found <value>");
  EXPECT_EQ(without_values(rejection(toml_document("db", database_fields()), "pin = trusecret")),
            "db: line 1, column 10: not TOML: <value>");
  EXPECT_EQ(without_values(rejection(json_document("db", database_fields()), "4711e999")),
            "db: line 1, column 8: not JSON: number overflow parsing <value>");
  EXPECT_EQ(without_values(rejection(env_document("db", database_fields()), "secret")),
            "db: line 1, column 1: expected NAME=value, but found <value>");
  EXPECT_EQ(without_values(rejection(properties_document("db", database_fields()), "secret")),
            "db: line 1, column 1: expected name=value, but found only <value>");
}

TEST(Redaction, KeepsTheRuleAndMasksOnlyTheValue) {
  EXPECT_EQ(without_values(rejection(database_fields().optional("db", &Database::hosts), "[secret")),
            R"(db: <value> is not a list: write a, b or ["a", "b"], and quote an item that starts with [)");
  EXPECT_EQ(logged_by_schema(R"({"properties": {"pin": {"maximum": 64}}})", R"({"pin": 4711})"),
            "db: line 1: pin: <value> is more than 64");
  EXPECT_EQ(logged_by_schema(R"({"properties": {"pin": {"anyOf": [{"const": "none"}, {"type": "integer"}]}}})",
                             R"({"pin": [true, 4711, "se\"cret"]})"),
            R"(db: line 1: pin: <value> is not "none"; or pin: <value> is not of type integer)");
  EXPECT_EQ(logged_by_schema(R"({"properties": {"pin": {"type": "string"}}})", R"({"pin": true})"),
            "db: line 1: pin: <value> is not of type string");
}

TEST(Redaction, CoversAMessageThatTheApplicationCopied) {
  const auto copied = [](const Error& error) { return without_values({.message = "tenant: " + error.message}); };
  const Schema schema = Schema::parse(R"({"properties": {"pin": {"maximum": 64}}})").or_throw();
  EXPECT_EQ(copied(schema.check_document(R"({"pin": 4711})").error()), "tenant: line 1: pin: <value> is more than 64");
  EXPECT_EQ(copied(read_yaml("pin: *secret").error()),
            "tenant: line 1, column 6: the alias <value> has no anchor before it");
  EXPECT_EQ(copied(read_toml("pin = trusecret").error()),
            "tenant: line 1, column 10: not TOML: Error while parsing boolean: expected <value>");
}

TEST(Redaction, ApplicationsMarkTheirValuesWithDoubleQuotes) {
  EXPECT_EQ(without_values({.message = R"(user "a"b"c" is unknown)"}), "user <value> is unknown");
  EXPECT_EQ(without_values({.message = R"(user "a"secret is "cut... here)"}), "user <value> here");

  Error extended = rejection(toml_document("db", database_fields()), "pin = trusecret");
  extended.message = R"(tenant "a": )" + extended.message + R"( for "b")";
  EXPECT_EQ(without_values(extended), "tenant <value>: db: line 1, column 10: not TOML: <value> for <value>");
  extended.message = R"(replaced by "secret")";
  EXPECT_EQ(without_values(extended), "replaced by <value>");
}

}  // namespace
}  // namespace conclave
