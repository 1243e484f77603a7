// Fields of structs, lists and maps, from every format that nests and from plain keys.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "conclave/config_layers.h"
#include "conclave/toml.h"
#include "conclave/yaml.h"
#include "sdk/cpp/tests/support/test_documents.h"

namespace conclave::nested_test {
namespace {

using ::testing::ElementsAre;
using testing::error_of;
using ::testing::IsEmpty;
using ::testing::Pair;
using Values = testing::DocumentValues;

struct Peer {
  std::string host;
  int port = 80;
  bool operator==(const Peer&) const = default;
};

struct Settings {
  Peer database = {"localhost", 5432};
  std::optional<Peer> proxy = {};
  std::vector<Peer> listeners = {{"default", 1}};
  std::map<std::string, Peer> upstreams = {{"pay", {"pay", 443}}, {"unused", {}}};
  std::map<std::string, int> limits = {};
  std::map<std::string, std::vector<Peer>> pools = {};
  std::vector<int> ports = {};
  std::vector<std::string> hosts = {};
  bool operator==(const Settings&) const = default;
};

Fields<Settings> fields() {
  const auto peer = Fields<Peer>{}.required("host", &Peer::host).optional("port", &Peer::port, between(1, 65535));
  return Fields<Settings>{}
      .optional("database", &Settings::database, peer)
      .optional("proxy", &Settings::proxy, peer)
      .optional("listeners", &Settings::listeners, peer)
      .optional("upstreams", &Settings::upstreams, peer)
      .optional("limits", &Settings::limits)
      .optional("pools", &Settings::pools, peer)
      .optional("ports", &Settings::ports, between(1, 65535))
      .optional("hosts", &Settings::hosts);
}

Result<Settings> bind(const ConfigSet& set) {
  if (set.find("app.json") != nullptr) return json_document("app.json", fields())(set);
  if (set.find("app.yaml") != nullptr) return yaml_document("app.yaml", fields())(set);
  if (set.find("app.toml") != nullptr) return toml_document("app.toml", fields())(set);
  if (set.find("app.properties") != nullptr) return properties_document("app.properties", fields())(set);
  return fields()(set);
}

Result<Settings> from(Values values) { return bind(ConfigSet(std::move(values), {})); }
Result<Settings> from_yaml(const std::string& text) { return from({{"app.yaml", text}}); }

TEST(NestedFields, EverySourceYieldsTheSameStruct) {
  const Settings expected{.database = {"db", 5432},
                          .proxy = Peer{"proxy", 80},
                          .listeners = {{"a", 80}, {"b", 2}},
                          .upstreams = {{"pay", {"p", 443}}, {"x.example.com", {"x", 80}}},
                          .limits = {{"10.0.0.0/8", 5}},
                          .pools = {{"eu", {{"e", 80}}}},
                          .ports = {7, 8}};
  const std::vector<Values> sources = {
      {{"app.json", R"({  // as in an editor's settings
          "database": {"host": "db"}, "proxy": {"host": "proxy"}, /* two */ "ports": [7, 8],
          "listeners": [{"host": "a"}, {"host": "b", "port": 2}], "limits": {"10.0.0.0/8": 5},
          "upstreams": {"pay": {"host": "p"}, "x.example.com": {"host": "x"}}, "pools": {"eu": [{"host": "e"}]}})"}},
      {{"app.yaml",
        "database: {host: db}\nproxy: {host: proxy}\nports: [7, 8]\nlisteners:\n- host: a\n- {host: b, port: 2}\n"
        "limits: {10.0.0.0/8: 5}\nupstreams: {pay: {host: p}, x.example.com: {host: x}}\npools: {eu: [{host: e}]}"}},
      {{"app.toml",
        "database.host = 'db'\nproxy.host = 'proxy'\nports = [7, 8]\nlimits.'10.0.0.0/8' = 5\n"
        "[[listeners]]\nhost = 'a'\n[[listeners]]\nhost = 'b'\nport = 2\n[[pools.eu]]\nhost = 'e'\n"
        "[upstreams]\npay.host = 'p'\n'x.example.com'.host = 'x'"}},
      {{"database/host", "db"},
       {"proxy/host", "proxy"},
       {"ports", "7, 8"},
       {"listeners/2/host", "a"},
       {"listeners/10/host", "b"},
       {"listeners/10/port", "2\n"},
       {"limits/10.0.0.0/8", "5"},
       {"upstreams/pay/host", "p"},
       {"upstreams/x.example.com/host", "x"},
       {"pools/eu/0/host", "e"}}};
  for (const Values& values : sources) {
    const ConfigSet set(values, {});
    EXPECT_EQ(bind(set).or_throw(), expected) << values.begin()->first;
    EXPECT_THAT(set.unread(), IsEmpty());
  }
}

TEST(NestedFields, MissingCollectionsKeepTheirDefaultsAndEmptyOnesDoNot) {
  EXPECT_EQ(from_yaml("database:\nproxy: null\nlisteners:\n").or_throw(), Settings());
  const Settings emptied{.listeners = {}, .upstreams = {}};
  EXPECT_EQ(from_yaml("listeners: []\nupstreams: {}").or_throw(), emptied);
  EXPECT_EQ(from({{"listeners", ""}, {"upstreams", "\n"}}).or_throw(), emptied);
}

TEST(NestedFields, AListOfValuesMayHaveNumberedKeys) {
  EXPECT_THAT(from({{"hosts/1", "a,b"}, {"hosts/0", "c"}}).or_throw().hosts, ElementsAre("c", "a,b"));
  EXPECT_THAT(from({{"hosts", "a,b"}, {"hosts/0", "c"}}).or_throw().hosts, ElementsAre("a", "b"));
  EXPECT_THAT(from({{"hosts/timeout", "1s"}}).or_throw().hosts, IsEmpty());
}

TEST(NestedFields, TheHigherLayerDecidesBetweenAValueAndTheKeysBelowIt) {
  const ConfigLayer parts{"a/", {{"hosts/0", "a"}, {"ports/0", "1"}, {"listeners/0/host", "a"}, {"limits/a", "1"}}};
  const ConfigLayer single{"b/", {{"hosts", "b"}, {"ports", "2"}, {"listeners", ""}, {"limits", ""}}};
  EXPECT_EQ(bind(merge_layers({parts, single}).or_throw()).or_throw(),
            (Settings{.listeners = {}, .ports = {2}, .hosts = {"b"}}));
  EXPECT_EQ(bind(merge_layers({single, parts}).or_throw()).or_throw(),
            (Settings{.listeners = {{"a"}}, .limits = {{"a", 1}}, .ports = {1}, .hosts = {"a"}}));
}

TEST(NestedFields, MapKeysThatSpellAnotherPathStayApart) {
  EXPECT_THAT(from_yaml("upstreams: {a: {host: one}, a.host: {host: two}, '': {host: three}}").or_throw().upstreams,
              ElementsAre(Pair("", Peer{"three"}), Pair("a", Peer{"one"}), Pair("a.host", Peer{"two"})));
  EXPECT_EQ(error_of(from_yaml("database: {host: one}\ndatabase.host: two")),
            "app.yaml: line 2, column 1: database.host: given twice");
}

TEST(NestedFields, ErrorsGiveThePathAndTheLine) {
  for (const auto& [text, message] :
       Values{{"pools:\n  eu:\n  - host: a\n    port: 0", "line 4: pools.eu.0.port: \"0\" must be between 1 and 65535"},
              {"upstreams:\n  a.b:\n    hots: x",
               "line 2: upstreams.a.b.host: missing; no field reads upstreams.a.b.hots (line 3)"},
              {"listeners:\n  host: a", "line 1: listeners: expected a list, but found a mapping"},
              {"\nupstreams: [a]", "line 2: upstreams: expected a mapping, but found a list"},
              {"limits:\n  a: {b: 1}", "line 2: limits.a: expected a single value, but found a mapping"},
              {"listeners:\n- host: a\n- null", "line 3: listeners: item 2 is empty"},
              {"ports:\n- 1\n- 0", "line 3: ports.1: \"0\" must be between 1 and 65535"}})
    EXPECT_EQ(error_of(from_yaml(text)), "app.yaml: " + message);
  EXPECT_EQ(error_of(from({{"upstreams/pay/port", "1"}})), "upstreams/pay/host: missing");
  EXPECT_EQ(error_of(from({{"listeners/first/host", "a"}})),
            "listeners/first: each item of a list needs its own number");
  EXPECT_EQ(error_of(from({{"database", "db:5432"}})),
            "database: expected names that begin with database/, but found \"db:5432\"");
}

TEST(NestedFields, UnreadNamesGiveThePathAndTheLine) {
  const ConfigSet document({{"app.yaml", "listeners:\n- host: a\n  prot: 1"}}, {});
  ASSERT_TRUE(bind(document));
  EXPECT_THAT(document.unread(), ElementsAre("app.yaml: line 3: listeners.0.prot"));
  const ConfigSet keys({{"upstreams/pay/host", "a"}, {"upstreams/pay/prot", "1"}}, {});
  ASSERT_TRUE(bind(keys));
  EXPECT_THAT(keys.unread(), ElementsAre("upstreams/pay/prot"));
}

TEST(NestedFields, AFlatFormatBindsWhatIsUnambiguous) {
  const Settings bound = from({{"app.properties", "database.host=db\nlisteners.0.host=a\nlimits.a.b=1"}}).or_throw();
  EXPECT_EQ(bound, (Settings{.database = {"db", 5432}, .listeners = {{"a"}}, .limits = {{"a.b", 1}}}));
  EXPECT_EQ(error_of(from({{"app.properties", "upstreams.a.host=a"}})),
            "app.properties: upstreams: needs a format that nests, because the keys of a map may have dots");
}

}  // namespace
}  // namespace conclave::nested_test
