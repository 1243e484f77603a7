// merge_layers(): keys, documents and secrets.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <random>

#include "codec/json_library.h"
#include "conclave/config_layers.h"
#include "conclave/toml.h"
#include "conclave/yaml.h"
#include "sdk/cpp/tests/support/test_documents.h"
#include "sdk/cpp/tests/support/test_secrets.h"

namespace conclave::merge_test {
namespace {

using ::testing::ElementsAre;
using testing::encrypted;
using testing::error_of;
using ::testing::FieldsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;
using testing::values_of;
using Values = testing::DocumentValues;

Result<ConfigSet> merged(ConfigMap lower, ConfigMap upper, const std::vector<AgeIdentity>& identities = {}) {
  return merge_layers({{"common/", std::move(lower)}, {"orders/", std::move(upper)}}, {}, identities);
}

std::string merged_text(const std::string& name, const std::string& lower, const std::string& upper) {
  return *merged({{name, lower}}, {{name, upper}}).or_throw().find(name);
}

TEST(MergeLayers, AKeyReplacesThatOfALowerLayer) {
  EXPECT_EQ(values_of(merged({{"a", "1"}, {"b", "{\"x\": 1}"}, {"only.yaml", "# kept\n{"}}, {{"b", "{}"}, {"c", "3"}})),
            (Values{{"a", "1"}, {"b", "{}"}, {"c", "3"}, {"only.yaml", "# kept\n{"}}));
  EXPECT_EQ(values_of(merge_layers({{"app/", {{"a", "1"}, {"eu/a", "2"}}}, {"app/eu/", {{"a", "2"}}}})),
            (Values{{"a", "2"}}));
}

TEST(MergeLayers, MappingsMergeWhileListsAndScalarsReplace) {
  EXPECT_EQ(merged_text("a.YML", "db: {host: a, port: 1}\nlist: [1, 2]\ngone: {a: 1}\nkept: {a: 1}\nversion: 1.10",
                        "db: {port: '2'}\nlist: [3]\ngone: null\nkept:\n"),
            "db:\n  host: a\n  port: \"2\"\nkept:\n  a: 1\nlist:\n  - 3\nversion: 1.10\n");
  EXPECT_EQ(merged_text("a.toml", "day = 2027-01-04\n[db]\nrate = 1.0\nport = 1\n[[peer]]\na = 1", "db.port = 2"),
            "day = 2027-01-04\npeer = [{a = 1}]\n\n[db]\nport = 2\nrate = 1.0\n");
  EXPECT_EQ(values_of(read_env(merged_text(".env", "A='one\ntwo'\nB=\"1\n2\"\nC=3", "export B=2"))),
            (Values{{"A", "one\ntwo"}, {"B", "2"}, {"C", "3"}}));
  EXPECT_EQ(values_of(read_properties(merged_text("a.properties", "b=1\\\n2\r\na=1\\", "b=2"))),
            (Values{{"a", "1"}, {"b", "2"}}));
}

conclave_nlohmann::json random_value(std::mt19937& random, int depth, bool is_mapping) {
  constexpr std::array kTexts = {"a", "b", "", "no", "1", " x", "a: b", "\"", "\\", "#", "\n", "\xC2\x85", "\xC3\xA9"};
  const auto text = [&] { return kTexts.at(random() % kTexts.size()); };
  const auto kind = is_mapping ? 4 : random() % (depth == 0 ? 3 : 7);
  if (kind == 0) return text();
  if (kind == 1) return random() % 100;
  if (kind == 2) return random() % 2 == 0;
  conclave_nlohmann::json value = kind == 3 ? conclave_nlohmann::json::array() : conclave_nlohmann::json::object();
  for (auto count = random() % 6; count > 0; --count) {
    conclave_nlohmann::json part = random_value(random, depth - 1, false);
    if (kind == 3) {
      value.push_back(std::move(part));
    } else {
      value[text()] = std::move(part);
    }
  }
  return value;
}

// Without null values, the rules are those of a JSON merge patch.
TEST(MergeLayers, AgreesWithAMergePatch) {
  for (unsigned seed = 1; seed <= 300; ++seed) {
    std::mt19937 random(seed);
    const conclave_nlohmann::json lower = random_value(random, 3, true);
    const conclave_nlohmann::json upper = random_value(random, 3, true);
    conclave_nlohmann::json expected = lower;
    expected.merge_patch(upper);
    EXPECT_EQ(conclave_nlohmann::json::parse(merged_text("a.json", lower.dump(), upper.dump())), expected) << seed;
    const std::string yaml = merged_text("a.yaml", lower.dump(-1, ' ', true), upper.dump(-1, ' ', true));
    EXPECT_EQ(values_of(read_yaml(yaml)), values_of(read_json(expected.dump()))) << seed << '\n' << yaml;
  }
}

TEST(MergeLayers, AMalformedDocumentIsNamedWithItsLayer) {
  EXPECT_THAT(error_of(merged({{"a.json", "{\n,"}}, {{"a.json", "{}"}})), StartsWith("common/a.json: line 2"));
  EXPECT_THAT(error_of(merged({{"a.yaml", "a: 1"}}, {{"a.yaml", "a 2"}})),
              StartsWith("orders/a.yaml: line 1, column 1: expected a mapping"));
  EXPECT_THAT(error_of(merged({{"a.yaml", "a 1"}}, {{"a.yaml", "a: 2"}})), StartsWith("common/a.yaml: line 1"));
  EXPECT_THAT(error_of(merged({{"a.yaml", "a: 1"}}, {{"a.yaml", "\n"}})), StartsWith("orders/a.yaml: "));
  EXPECT_THAT(error_of(merged({{"a.yaml", "--- !!null"}}, {{"a.yaml", "a: 1"}})), StartsWith("common/a.yaml: "));
}

TEST(MergeLayers, EffectiveValuesNameTheirLayer) {
  const auto set = merged({{"a.yaml", "db: {host: a, port: 1}"}, {"b", "1"}}, {{"a.yaml", "db: {port: 2}"}});
  EXPECT_THAT(effective_values(*set),
              ElementsAre(FieldsAre("a.yaml", "db.host", "a", "common/"),
                          FieldsAre("a.yaml", "db.port", "2", "orders/"), FieldsAre("b", "", "1", "common/")));
}

TEST(MergeLayers, ASecretLiesOverItsPlainKeyAndBelowTheNextLayer) {
  const ConfigMap lower = {{"a.yaml", "{x: 1, y: 1, z: 1}"}, {"a.yaml.age", encrypted("{y: 2, z: 2}")}, {"t", "plain"}};
  const ConfigMap upper = {{"a.yaml", "z: 3"}, {"t.AGE", encrypted("secret")}};
  EXPECT_EQ(values_of(merged(lower, upper, testing::identities())),
            (Values{{"a.yaml", "x: 1\ny: 2\nz: 3\n"}, {"t", "secret"}}));
  EXPECT_EQ(values_of(merged({}, upper)), upper);
}

TEST(MergeLayers, OnlyANumberOrADurationMayStandInPlaceOfAnAgeFile) {
  const ConfigMap ordinary = {{"cache.max.age", "3600\n"}, {"log.age", "7d"}};
  EXPECT_EQ(values_of(merged(ordinary, {}, testing::identities())), ordinary);
  for (const std::string& value : {std::string(), std::string("hunter2"), encrypted("hunter2").substr(0, 100)}) {
    const std::string error = error_of(merged({{"t.age", value}}, {}, testing::identities()));
    EXPECT_THAT(error, StartsWith("common/t.age: cannot decrypt it: "));
    EXPECT_THAT(error, Not(HasSubstr("hunter2")));
  }
}

}  // namespace
}  // namespace conclave::merge_test
