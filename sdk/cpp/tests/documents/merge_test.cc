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

using ::testing::AllOf;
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
            "db:\n  host: a\n  port: \"2\"\nlist:\n  - 3\nkept:\n  a: 1\nversion: 1.10\n");
  EXPECT_EQ(merged_text("a.toml", "day = 2027-01-04\n[db]\nrate = 1.0\nport = 1\n[[peer]]\na = 1", "db.port = 2"),
            "day = 2027-01-04\n\n[db]\nrate = 1.0\nport = 2\n\n[[peer]]\na = 1\n");
  EXPECT_EQ(values_of(read_env(merged_text(".env", "A='one\ntwo'\nB=\"1\n2\"\nC=3", "export B=2"))),
            (Values{{"A", "one\ntwo"}, {"B", "2"}, {"C", "3"}}));
  EXPECT_EQ(values_of(read_properties(merged_text("a.properties", "b=1\\\n2\r\na=1\\", "b=2"))),
            (Values{{"a", "1"}, {"b", "2"}}));
}

// What a C++ program binds from two layers of a document.
template <class Document>
Values bound(const Document& document, const std::string& name, const std::string& lower, const std::string& upper) {
  const auto bind = document(name, [](const ConfigSet& set) { return Result<ConfigSet>(set); });
  return values_of(bind(merged({{name, lower}}, {{name, upper}}).or_throw()));
}
const auto as_env = [](const std::string& name, auto bind) { return env_document(name, bind); };
const auto as_properties = [](const std::string& name, auto bind) { return properties_document(name, bind); };
const auto as_yaml = [](const std::string& name, auto bind) { return yaml_document(name, bind); };

TEST(MergeLayers, NamesKeepTheirOrderAndNewOnesFollow) {
  EXPECT_EQ(merged_text("a.yaml", "rules: {tv: /shop/tv/**, other: /shop/**}", "z: 1\nrules: {b: 1, a: 2, tv: /tv}"),
            "rules:\n  tv: /tv\n  other: /shop/**\n  b: 1\n  a: 2\nz: 1\n");
  EXPECT_EQ(merged_text("a.json", R"({"z": 1, "m": 2, "z": 3})", R"({"a": 0})"),
            "{\n  \"z\": 3,\n  \"m\": 2,\n  \"a\": 0\n}\n");
  EXPECT_EQ(merged_text("a.toml", "z = inf\n[y]\nb = 1\na = 2\n[x]", "y.b = 3"),
            "z = inf\n\n[y]\nb = 3\na = 2\n\n[x]\n");
}

TEST(MergeLayers, ADottedNameAndANestedOneAreTheSameSetting) {
  EXPECT_EQ(merged_text("a.yaml", "server.port: 8080", "server: {port: 9090}"), "server.port: 9090\n");
  EXPECT_EQ(merged_text("a.yaml", "db: {password: changeme, user: a}", "db.password: x"),
            "db:\n  password: x\n  user: a\n");
  EXPECT_EQ(merged_text("a.yaml", "a.b: {c: 1, d: 1, e: 1}", "a: {b.c: 2, b: {d: null}, f: 3}"),
            "a.b:\n  c: 2\n  e: 1\na:\n  f: 3\n");
  EXPECT_EQ(bound(as_yaml, "a.yaml", "server.port: 8080", "server: {port: 9090}"), (Values{{"server.port", "9090"}}));
}

TEST(MergeLayers, HostNamesRemainKeys) {
  EXPECT_EQ(merged_text("a.yaml", "{db: 1, db.example.com: 2, api.example: {port: 3}}",
                        "{db: 4, api.example.com: {port: 5}}"),
            "db: 4\ndb.example.com: 2\napi.example:\n  port: 3\napi.example.com:\n  port: 5\n");
  EXPECT_EQ(merged_text("a.yaml", "{a.b: 1, a: {b: 2}}", "a.b: 3"), "a.b: 3\na:\n  b: 2\n");
}

TEST(MergeLayers, AVariableIsReplacedInPlace) {
  EXPECT_EQ(merged_text(".env", "# db\nexport PW=\nURL=pg://app:$PW@db", "NEW=1\nPW=x"),
            "# db\nexport PW=x\nURL=pg://app:$PW@db\nNEW=1\n");
  EXPECT_EQ(merged_text("web/.env.production", "set -a\nA=1\nB=${A}\nA=2\n", "A=3"), "set -a\nA=3\nB=${A}\n");
}

TEST(MergeLayers, AVariableIsDefinedBeforeItsUse) {
  EXPECT_EQ(merged_text(".env", "Z=x\n", "C=0\nA=1\nB=${A}"), "Z=x\nC=0\nA=1\nB=${A}\n");
  EXPECT_EQ(merged_text(".env", "URL=pg://app:$PW@db\n", "PW=x"), "PW=x\nURL=pg://app:$PW@db\n");
  EXPECT_EQ(merged_text(".env", "URL=\nZONE=eu\nDOMAIN=$ZONE.test\n", "HOST=db.$DOMAIN\nURL=pg://${HOST}"),
            "ZONE=eu\nDOMAIN=$ZONE.test\nHOST=db.$DOMAIN\nURL=pg://${HOST}\n");
  EXPECT_EQ(merged_text(".env", "OPTS=-a\nRUN=$OPTS\n", "OPTS=\"$OPTS -b\""),
            "OPTS=-a\nOPTS=\"$OPTS -b\"\nRUN=$OPTS\n");
}

TEST(MergeLayers, AnOverrideSeesTheLatestValueOfWhatItUses) {
  EXPECT_EQ(merged_text(".env", "CMD=run\nO=a\nO=${O}b", "O=${O}c\nCMD=$O"), "O=a\nO=${O}b\nO=${O}c\nCMD=$O\n");
  EXPECT_EQ(merged_text(".env", "A=1\nB=2\n", "T=$A\nA=$B\nB=$T"), "A=1\nB=2\nT=$A\nA=$B\nB=$T\n");
  EXPECT_EQ(
      error_of(merged({{".env", "HOME=/a\nDATA=$HOME/b"}}, {{".env", "HOME=$DATA/c"}})),
      "orders/.env: HOME cannot be set before its use in line 2 of the lower file, because it must follow a later "
      "assignment");
}

TEST(MergeLayers, NoLowerLineSeesAnOverriddenValue) {
  EXPECT_EQ(
      error_of(merged({{".env", "PW=changeme\nURL=app:${PW}@db\n"}}, {{".env", "DSN=x:${PW}\nPW=secret"}})),
      "orders/.env: PW cannot be set before its use in line 2 of the lower file, because an earlier line uses its "
      "lower value");
  const std::string java = "OPTS=-a\nRUN=$OPTS\nHEAP=1g\n";
  EXPECT_THAT(error_of(merged({{".env", java}}, {{".env", "OPTS=$OPTS,$HEAP"}})),
              HasSubstr("must follow a later assignment"));
  EXPECT_EQ(merged_text(".env", java, "HEAP=2g\nOPTS=$OPTS,$HEAP"), "OPTS=-a\nHEAP=2g\nOPTS=$OPTS,$HEAP\nRUN=$OPTS\n");
  EXPECT_EQ(merged_text(".env", "URL=\nCACHE=$URL\nPW=\n", "PW=x\nURL=app:$PW"), "PW=x\nURL=app:$PW\nCACHE=$URL\n");
}

TEST(MergeLayers, TheLinesOfAShellStayIntact) {
  EXPECT_EQ(merged_text(".env", "set -a\nA=1\nset +a\n", "B=2"), "set -a\nA=1\nB=2\nset +a\n");
  const std::string branch = "if [ -n \"$DEV\" ]; then\n  LEVEL=debug\nfi\n";
  EXPECT_EQ(merged_text(".env", branch, "LEVEL=warn"), branch + "LEVEL=warn\n");
  EXPECT_THAT(error_of(merged({{".env", branch + "A=$LEVEL"}}, {{".env", "LEVEL=warn"}})), HasSubstr("has conditions"));
  EXPECT_EQ(merged_text(".env", "O=a,\\\nb=2,\\\nc=3", "D=4"), "O=a,\\\nb=2,\\\nc=3\nD=4\n");
}

// A shell reads the next line as part of the value, and a dotenv library as another variable.
TEST(MergeLayers, ALineThatEndsInABackslashStaysWithTheNext) {
  const std::string continued = "O=a=1,\\\nb=2\n";
  EXPECT_EQ(merged_text(".env", continued + "X=1\n", "O=$O,c=3"), continued + "O=$O,c=3\nX=1\n");
  EXPECT_THAT(error_of(merged({{".env", "D=C:\\x\\\nL=${D}log"}}, {{".env", "D=y"}})), HasSubstr("D cannot be set"));
  EXPECT_EQ(merged_text(".env", continued, "b=3"), continued + "b=3\n");
  EXPECT_EQ(merged_text(".env", "b=1\nO=\n", continued), "b=1\n" + continued);
  EXPECT_EQ(merged_text(".env", "set -a\nX=1\nset +a\n", continued), "set -a\nX=1\n" + continued + "set +a\n");
  EXPECT_EQ(merged_text(".env", "DIR=C:\\x\\\n\nA=1\nB=$A\n", "A=2"), "DIR=C:\\x\\\n\nA=2\nB=$A\n");
}

TEST(MergeLayers, AnOverrideFollowsTheCommandsOfAShell) {
  EXPECT_EQ(merged_text(".env", "P=/bin\nsource ./local\n", "P=$P:$ROOT"), "P=/bin\nsource ./local\nP=$P:$ROOT\n");
  EXPECT_EQ(merged_text(".env", "set -a\nA=1\nset +a\nunset T\n", "B=2"), "set -a\nA=1\nB=2\nset +a\nunset T\n");
  EXPECT_EQ(merged_text(".env", "X=1\n[ -n \"$C\" ] &&\nA=1\n", "X=2"), "X=1\n[ -n \"$C\" ] &&\nA=1\nX=2\n");
  EXPECT_EQ(merged_text(".env", "declare -x A=1\nB=$A\n", "A=2"), "declare -x A=1\nA=2\nB=$A\n");
  EXPECT_EQ(merged_text(".env", "A=1\nunset P", "P=p\nU=$P"), "A=1\nunset P\nP=p\nU=$P\n");
  EXPECT_EQ(merged_text(".env", "A=1\nset -a\nB=1\nset +a\n", "H=h\nU=$H"), "A=1\nset -a\nB=1\nH=h\nU=$H\nset +a\n");
  EXPECT_EQ(merged_text(".env", "D=C:\\x\\\nPW=\nU=$PW\n", "PW=x"), "D=C:\\x\\\nPW=\nPW=x\nU=$PW\n");
}

TEST(MergeLayers, AnOverridePrecedesTheCommandsThatUseIt) {
  EXPECT_EQ(merged_text(".env", "S=dev\n. ./$S.env\n", "S=prod"), "S=prod\n. ./$S.env\n");
  EXPECT_EQ(merged_text(".env", ". ./$S.env\nA=1\n", "S=prod"), "S=prod\n. ./$S.env\nA=1\n");
  for (const std::string rest : {"D=C:\\x\\\nP=1\n", "unset T\n", "readonly H\n"})
    EXPECT_EQ(merged_text(".env", "H=a\nU=$H\n" + rest, "H=b"), "H=b\nU=$H\n" + rest);
  EXPECT_EQ(merged_text(".env", "H=a\nU=$H\n", "H=b\nD=C:\\x\\\nP=1"), "H=b\nU=$H\nD=C:\\x\\\nP=1\n");
  EXPECT_EQ(merged_text(".env", "D=C:\\x\\\n\nsource ./local\n", "D=y"), "D=y\n\nsource ./local\n");
}

TEST(MergeLayers, AnAppendingAssignmentExtendsTheValue) {
  EXPECT_EQ(merged_text(".env", "O=a\nO+=b\n", "O=x"), "O=x\n");
  EXPECT_EQ(merged_text(".env", "O=a\nO+=b\n", "O+=c"), "O=a\nO+=b\nO+=c\n");
  EXPECT_THAT(effective_values(*merged({{".env", "O=a\nO+=b\nP+=c"}}, {{".env", "O=x"}})),
              ElementsAre(FieldsAre(".env", "O", "x", "orders/"), FieldsAre(".env", "P", "${P}c", "common/")));
}

TEST(MergeLayers, ValuesInTwoEncodingsAreRefused) {
  for (const std::string name : {"a.properties", ".env"}) {
    EXPECT_THAT(error_of(merged({{name, "a=Caf\xE9"}}, {{name, "b=Zo\xC3\xAB"}})),
                AllOf(HasSubstr("is not UTF-8"), HasSubstr("orders/" + name)));
    EXPECT_THAT(error_of(merged({{name, "b=Zo\xC3\xAB"}}, {{name, "a=Caf\xE9"}})), StartsWith("orders/" + name));
    EXPECT_EQ(merged_text(name, "a=Caf\xE9\n", "b=Zo\xEB\n"), "a=Caf\xE9\nb=Zo\xEB\n");
  }
  EXPECT_EQ(merged_text(".env", "set -a\n# \xE9\nA=1\n", "B=\xC3\xAB"), "set -a\n# ?\nA=1\nB=\xC3\xAB\n");
}

TEST(MergeLayers, LiteralTextUsesNoVariable) {
  EXPECT_EQ(merged_text(".env", "H=a\nU=$H\n", "F='$H'\nP=a\\$H\nH=b"), "H=b\nU=$H\nF='$H'\nP=a\\$H\n");
  EXPECT_EQ(merged_text(".env", "HOST=a\nURL=$HOST\n", "PORT=1 # on $HOST\nQ='1' # $HOST\nHOST=b"),
            "HOST=b\nURL=$HOST\nPORT=1 # on $HOST\nQ='1' # $HOST\n");
}

TEST(MergeLayers, AnotherAssignmentOnTheSameLineIsKept) {
  EXPECT_EQ(merged_text(".env", "export A=1 B=2\n", "A=3"), "export A=1 B=2\nexport A=3\n");
  EXPECT_EQ(merged_text(".env", "A=0\nB=0\n", "export A=1 B=2"), "B=0\nexport A=1 B=2\n");
  EXPECT_EQ(merged_text(".env", "B=0\nC=$B\n", "export A=1 B=2"), "B=0\nexport A=1 B=2\nC=$B\n");
  EXPECT_EQ(merged_text(".env", "A='1' B=2\n", "A=3"), "A='1' B=2\nA=3\n");
  EXPECT_EQ(merged_text(".env", "export A=1 B=2\nC=$B\n", "D=3"), "export A=1 B=2\nC=$B\nD=3\n");
  EXPECT_EQ(merged_text(".env", "export A=1 B=2\nC=$B\n", "B=3"), "export A=1 B=2\nB=3\nC=$B\n");
  EXPECT_EQ(merged_text(".env", "A=1\nB=$A\nexport T=$(grep T= f)\nP=\"$H\"/bin # x=1\n", "A=2"),
            "A=2\nB=$A\nexport T=$(grep T= f)\nP=\"$H\"/bin # x=1\n");
  EXPECT_EQ(bound(as_env, ".env", "B=5", "export A=1 B=2"), (Values{{"A", "1 B=2"}, {"B", "5"}}));
  EXPECT_EQ(merged_text(".env", "A=-Da=1 -Db=2\nB=host=a port=1 \nC=$B\n", "A=3\nB=4"), "A=3\nB=4\nC=$B\n");
}

TEST(MergeLayers, AProfileDoesNotSpreadToALowerDocument) {
  const std::string nested = "spring:\n  config:\n    activate:\n      on-profile: dev\n";
  for (const std::string& upper : {nested, std::string("spring.config: {activate.on-profile: dev}")}) {
    EXPECT_THAT(error_of(merged({{"a.yaml", "pool: 1"}}, {{"a.yaml", upper}})),
                AllOf(StartsWith("orders/a.yaml"), HasSubstr("spring.config.activate.on-profile would also apply")));
    EXPECT_EQ(merged_text("a.yaml", nested, upper), nested);
    EXPECT_THAT(error_of(merged({{"a.yaml", "spring.config.activate.on-profile: prod"}}, {{"a.yaml", upper}})),
                HasSubstr("would also apply"));
  }
  EXPECT_EQ(merged_text("a.yaml", nested, "pool: 2"), nested + "pool: 2\n");
  EXPECT_EQ(merged_text("a.yaml", "a: 1", "spring.profiles: {active: dev}"), "a: 1\nspring.profiles:\n  active: dev\n");
}

TEST(MergeLayers, ARepeatedVariableIsOverriddenOnce) {
  EXPECT_EQ(merged_text(".env", testing::repeated("A=\n", 2000), "A=long"), "A=long\n");
}

TEST(MergeLayers, OnlyAnIndexFromZeroMakesAList) {
  EXPECT_EQ(merged_text("a.properties", "m[404]=a\nm[500]=b\n", "m[404]=x"), "m[404]=x\nm[500]=b\n");
  EXPECT_EQ(merged_text("a.yaml", "/v[0]/a: 1", "/v[0]/b: 2"), "/v[0]/a: 1\n/v[0]/b: 2\n");
  EXPECT_EQ(merged_text("a.properties", "allow[]=a,b\n", "allow[0]=x"), "allow[0]=x\n");
}

TEST(MergeLayers, AListIsReplacedInAnySpelling) {
  const std::string indexed = "app.allow[0]: a\napp.allow[1]: b";
  EXPECT_EQ(merged_text("a.yaml", indexed, "app:\n  allow[0]: x"), "app.allow[0]: x\n");
  EXPECT_EQ(merged_text("a.yaml", indexed, "app: {allow: [x]}"), "app:\n  allow:\n    - x\n");
  EXPECT_EQ(merged_text("a.yaml", "app: {allow: [a, b], c: 1}", "app.allow[0]: x"), "app:\n  c: 1\napp.allow[0]: x\n");
  EXPECT_EQ(merged_text("a.yaml", "s[0]: {a: 1, b: 1}", "s[0]: {a: 2}"), "s[0]:\n  a: 2\n");
  EXPECT_EQ(merged_text("a.yaml", "s[0]: {a: 1, b: 1}", "s[0].a: 2"), "s[0]:\n  a: 2\n");
  EXPECT_EQ(merged_text("a.yaml", "s[0]: {a: 1, b: 1}", "s[0].c: 2"), "s[0].c: 2\n");
  EXPECT_EQ(merged_text("a.yaml", "s[0]: {db: {a: 1}, b: 1}", "s[0]: {db.a: 2}"), "s[0]:\n  db:\n    a: 2\n");
}

TEST(MergeLayers, AValueDoesNotReplaceAMappingOfAnotherSpelling) {
  EXPECT_EQ(merged_text("a.yaml", "level: {org: {x: WARN}}", "level.org: DEBUG"),
            "level:\n  org:\n    x: WARN\nlevel.org: DEBUG\n");
  EXPECT_EQ(merged_text("a.yaml", "org.x: WARN", "org: {x: {SQL: DEBUG}}"),
            "org.x: WARN\norg:\n  x:\n    SQL: DEBUG\n");
}

TEST(MergeLayers, AListOfIndexedNamesIsReplacedWhole) {
  const std::string lower = "allow[0]=a\nm[x]=1\nallow[1]=b\nm[y]=2\ns[0].host=c\ns[0].port=1\n";
  EXPECT_EQ(merged_text("a.properties", lower, "allow[0]=x\nm[y]=3\ns=none"), "allow[0]=x\nm[x]=1\nm[y]=3\ns=none\n");
  EXPECT_EQ(bound(as_properties, "a.properties", "allow[0]=a\nallow[1]=b", "allow[0]=x"), (Values{{"allow[0]", "x"}}));
  EXPECT_EQ(merged_text("a.yaml", "allow: [a, b]", "allow[0]: x"), "allow[0]: x\n");
}

TEST(MergeLayers, SectionsOfPropertiesStay) {
  const std::string profile = "#---\nspring.config.activate.on-profile=dev\nlog=debug\n";
  EXPECT_EQ(merged_text("a.properties", "pool=10\n" + profile, "pool=50\nnew=1"), "pool=50\nnew=1\n" + profile);
  EXPECT_EQ(merged_text("a.properties", "  l[0]=a\n  l[1]=b\n" + profile, "l[0]=x"), "  l[0]=x\n" + profile);
  // A last section wins over every profile.
  EXPECT_EQ(merged_text("a.properties", "log=info\n" + profile, "# quiet\nlog=warn"),
            "log=info\n" + profile + "\n#---\nlog=warn\n");
  EXPECT_EQ(merged_text("a.properties", "log=info\n", profile), "log=info\n\n" + profile);
}

TEST(MergeLayers, WhateverCanBePublishedMerges) {
  EXPECT_EQ(merged_text("a.yaml", "a: 1", "# nothing yet"), "a: 1\n");
  EXPECT_EQ(merged_text("a.yaml", "# nothing yet", "a: 1"), "a: 1\n");
  EXPECT_EQ(bound(as_yaml, "a.yaml", "a: 1", "# nothing yet"), (Values{{"a", "1"}}));
  EXPECT_EQ(merged_text("a.yaml", "- a\n---\nb: 1", "{}"), "- a\n---\nb: 1\n");
  EXPECT_EQ(merged_text("a.yaml", "a: !secret x\nb: !If [c]\n<<: !include d\ne: True\nf: !!float 1", "g: 1"),
            "a: !secret x\nb: !If\n  - c\n<<: !include d\ne: True\nf: !!float 1\ng: 1\n");
  EXPECT_EQ(merged_text("a.properties", "# caf\xE9\na=\xE9\nflag\nb=1\n", "b=2"), "# caf?\na=\xE9\nflag\nb=2\n");
  EXPECT_EQ(bound(as_properties, "a.properties", "# caf\xE9\nb=1", "b=2"), (Values{{"b", "2"}}));
  EXPECT_EQ(bound(as_env, ".env", "PW=${FROM_VAULT}", "PW=x"), (Values{{"PW", "x"}}));
}

TEST(MergeLayers, WhatCannotBeMergedIsRefusedWithItsCause) {
  EXPECT_THAT(error_of(merged({{"a.yaml", "a: 1\n---\na: 2"}}, {{"a.yaml", "a: 3"}})),
              StartsWith("common/a.yaml: line 3, column 1: a file with several documents cannot be merged with "
                         "orders/a.yaml"));
  EXPECT_THAT(error_of(merged({{".env", "A=1"}}, {{".env", "if true; then\nA=2\nfi"}})),
              StartsWith("orders/.env: line 1"));
  EXPECT_THAT(error_of(merged({{"a.yaml", "a: {{ b }}"}}, {{"a.yaml", "c: 1"}})), HasSubstr("key is not a scalar"));
}

TEST(MergeLayers, ATagNeedsNoDirectiveAfterwards) {
  EXPECT_EQ(merged_text("a.yaml", "%TAG !e! tag:example.com,2027:\n---\na: !e!x 1\nb: !c%20d 2", "c: 3"),
            "a: !<tag:example.com%2C2027:x> 1\nb: !c%20d 2\nc: 3\n");
}

TEST(MergeLayers, ACommentOfJsonIsNoPartOfAYamlName) {
  EXPECT_THAT(error_of(merged({{"a.yaml", "a: 1"}}, {{"a.yaml", "{\n  // tuned\n  \"a\": 8\n}"}})),
              StartsWith("orders/a.yaml: line 3"));
}

TEST(MergeLayers, OneBudgetCoversAllDocuments) {
  std::string aliases = "a: &a [1, 1, 1, 1, 1, 1, 1, 1, 1, 1]\n";  // 123,456 values in all
  for (const char name : {'b', 'c', 'd', 'e'}) {
    aliases.append({name, ':', ' ', '&', name, ' ', '['});
    for (int i = 0; i < 10; ++i) aliases.append({'*', static_cast<char>(name - 1), ','});
    aliases += "]\n";
  }
  EXPECT_TRUE(merged({{"1.yaml", aliases}}, {{"1.yaml", aliases}}));
  EXPECT_THAT(error_of(merged({{"1.yaml", aliases}, {"2.yaml", aliases}}, {{"1.yaml", aliases}, {"2.yaml", "{}"}})),
              StartsWith("common/2.yaml: the documents together have more than 300000 values"));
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
  EXPECT_THAT(error_of(merged({}, upper)), StartsWith("orders/t.AGE: cannot decrypt it: no identity is given"));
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
