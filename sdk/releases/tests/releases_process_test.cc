// Publishing, validation, conflicts, retention and permissions.
#include <atomic>
#include <thread>

#include "conclave/lease.h"
#include "conclave/watch.h"
#include "releases_fixture.h"
#include "support/test_auth.h"

namespace conclave::releases_test {
namespace {

using namespace std::chrono_literals;
using Releases = testing::ReleasesFixture;

constexpr const char* kWorkersSchema = R"({"properties": {"workers": {"type": "integer", "maximum": 64}}})";

TEST_F(Releases, RollsBackAfterACompaction) {
  const ConfigMap first = {{"a", "1"}, {"binary", std::string("\0\xff", 2)}, {"empty", ""}};
  EXPECT_EQ(publish(first, {.message = "first", .author = "ada"}).release.number, 1);
  (void)releases.publish({.set = {{"a", "2"}, {"b", "3"}}, .remove = {"binary"}}).or_throw();
  EXPECT_EQ(live(), (ConfigMap{{"a", "2"}, {"b", "3"}, {"empty", ""}}));
  compact();
  const Release back = releases.rollback(1).or_throw().release;
  EXPECT_EQ(back.rollback_of, 1);
  EXPECT_THAT(back.author, ::testing::HasSubstr("@"));
  EXPECT_EQ(live(), first);
  EXPECT_EQ(history(), "3 live, 2 superseded, 1 superseded");
  const ReleaseContent stored = releases.get(1).or_throw();
  EXPECT_EQ(stored.values, first);
  EXPECT_EQ(stored.release.author + ": " + stored.release.message, "ada: first");
  expect_refusal(Code::kNotFound, "release 4 does not exist", [&] { return releases.rollback(4); });
}

TEST_F(Releases, PlainWatchersSeeOnlyChangedLiveKeysAtOneRevision) {
  const Revision first = publish({{"a", "1"}, {"b", "1"}, {"same", "1"}}).revision;
  auto watch = Watch::open(client, {.key = prefix, .prefix = true, .from = Revision{number(first) + 1}}).or_throw();
  start_canary({{"a", "aborted"}});
  (void)releases.abort().or_throw();
  (void)releases.publish({.set = {{"a", "2"}}, .remove = {"b"}}, {.canary = CanarySelector{.percent = 5}}).or_throw();
  const Revision promoted = releases.promote().or_throw().revision;
  const WatchBatch batch = watch.next({.timeout = 30s}).or_throw();
  EXPECT_EQ(batch.revision, promoted);
  EXPECT_EQ(client.get(keys.state()).or_throw().value_or(KeyValue{}).mod_revision, promoted);
  std::vector<std::string> events;
  for (const Event& event : batch.events) events.push_back(event.kv.key.substr(prefix.size()) + "=" + event.kv.value);
  EXPECT_THAT(events, ::testing::ElementsAre("a=2", "b="));
}

TEST_F(Releases, RecordsDriftButNoEmptyChange) {
  publish({{"a", "1"}});
  const Revision before = revision();
  EXPECT_FALSE(publish({{"a", "1"}}).created);
  EXPECT_FALSE(releases.rollback(1).or_throw().created);
  EXPECT_EQ(publish({{"a", "2"}}, {.dry_run = true}).release.number, 2);
  EXPECT_EQ(revision(), before);

  put("a", "direct");
  ASSERT_EQ(status().drift.size(), 1u);
  EXPECT_EQ(status().drift[0].before, "1");
  EXPECT_EQ(status().drift[0].after, "direct");
  EXPECT_TRUE(publish({}).created);
  EXPECT_TRUE(status().drift.empty());
  del("a");
  EXPECT_TRUE(releases.rollback(2).or_throw().created);
  EXPECT_EQ(live(), (ConfigMap{{"a", "direct"}}));
}

TEST_F(Releases, SavesOverwrittenValuesOfAnySizeUntilTheReleaseIsDeleted) {
  publish({{"a", "1"}});
  const ConfigMap direct = {{"a", std::string(1 << 20, '\xff')}, {"b\xff", std::string(1 << 20, '\0')}};
  for (const auto& [name, value] : direct) put(name, value);
  EXPECT_THAT(releases.rollback(1, {.call = {.timeout = 90s}}).or_throw().overwritten,
              ::testing::ElementsAre("a", "b\xff"));
  releases.set_retention(1).or_throw();
  publish({{"a", "3"}});
  EXPECT_TRUE(releases.overwritten(2, {.timeout = 90s}).or_throw() == direct);
  publish({{"a", "4"}});
  EXPECT_EQ(client.range({.key = keys.base(), .prefix = true, .count_only = true}).or_throw().count, 5);
}

TEST_F(Releases, ChecksSyntaxByExtensionInAnyCase) {
  const ConfigMap broken = {{"a.JSON", "{\n\"a\": ,}"},
                            {"b.Yml", "a: 1\nb: *missing\n"},
                            {"c.yaml", "a: 1\nb: }"},
                            {"d.toml", "a = 1\nb = \n"},
                            {"e.properties", "a=1\nb=\\u12"},
                            {".env", "A=1\nB='unterminated"},
                            {"f.txt", "{"}};
  std::vector<std::string> found;
  for (const ConfigProblem& problem : releases.check({.set = broken}).or_throw().problems)
    found.push_back(problem.name + ":" + std::to_string(problem.line.value_or(0)));
  EXPECT_THAT(found, ::testing::ElementsAre(".env:2", "a.JSON:2", "b.Yml:2", "c.yaml:2", "d.toml:2", "e.properties:2"));
  expect_refusal(Code::kInvalidArgument, "a.JSON: line 2, column", [&] { return releases.publish({.set = broken}); });
}

TEST_F(Releases, AppliesASchemaToKeysOrToADocument) {
  publish({{"workers", "80"}, {"app.yaml", "workers: 8"}});
  expect_refusal(Code::kFailedPrecondition, "rejects the live keys: workers",
                 [&] { return releases.set_schema({.text = kWorkersSchema}); });
  expect_refusal(Code::kInvalidArgument, "Schema:", [&] { return releases.set_schema({.text = R"({"type": 1})"}); });
  expect_refusal(Code::kInvalidArgument, "must be a name that ends in",
                 [&] { return releases.set_schema({.document = "workers", .text = kWorkersSchema}); });
  releases.set_schema({.text = kWorkersSchema}, {.force = true}).or_throw();
  publish({{"workers", "8"}});
  expect_refusal(Code::kInvalidArgument, "more than 64", [&] { return releases.rollback(1); });

  releases.set_schema({.document = "app.yaml", .text = kWorkersSchema}).or_throw();
  expect_refusal(Code::kInvalidArgument, "app.yaml: line 2: workers", [&] {
    return releases.publish({.set = {{"app.yaml", "a: 1\nworkers: 80"}}});
  });
  expect_refusal(Code::kInvalidArgument, "app.yaml: missing",
                 [&] { return releases.publish({.remove = {"app.yaml"}}); });
  EXPECT_TRUE(releases.remove_schema().or_throw());
  EXPECT_TRUE(publish({{"app.yaml", "workers: 80"}}).created);
}

TEST_F(Releases, TheLimitsFitTheServer) {
  std::string longest = prefix;
  longest.insert(longest.size() - 1, internal::releases::kPrefixBytesMax - prefix.size(), 'p');
  const ConfigReleases large = ConfigReleases::open(client, longest).or_throw();
  // Two such sets differ in every value and in `renamed` names.
  const auto largest = [](char letter, std::size_t renamed = kReleaseChangesMax - kReleaseKeysMax) {
    ConfigMap values;
    for (std::size_t i = 0; i < kReleaseKeysMax; ++i) {
      std::string name = (i < renamed ? letter : 'z') + std::to_string(i);
      name.resize(kReleaseNameBytesMax, '"');
      name[kReleaseNameBytesMax / 2] = '/';  // a path component has at most 255 bytes
      const std::size_t bytes = kReleaseBytesMax / kReleaseKeysMax + (i == 0 ? kReleaseBytesMax % kReleaseKeysMax : 0);
      values[name] = std::string(bytes - name.size() - 1, '\1') + letter;
    }
    return values;
  };
  const ReleaseOptions options{.message = std::string(kReleaseMessageBytesMax, '\1'), .call = {.timeout = 90s}};
  large.set_retention(1).or_throw();
  for (const char letter : {'a', 'b', 'c'})
    (void)large.publish({.set = largest(letter), .replace = true}, options).or_throw();
  (void)large.rollback(2, options).or_throw();
  EXPECT_TRUE(large.status().or_throw().values == largest('b'));

  expect_refusal(Code::kInvalidArgument, "101 keys; the limit is 100", [&] {
    return large.publish({.set = {{"x", ""}}});
  });
  expect_refusal(Code::kInvalidArgument, "120 keys; the limit is 119",
                 [&] { return large.publish({.set = largest('d', 20), .replace = true}); });
  ConfigMap too_large = largest('b');
  too_large.begin()->second += 'x';
  expect_refusal(Code::kInvalidArgument, "524289 bytes", [&] { return large.publish({.set = too_large}); });
}

TEST_F(Releases, RefusesMalformedEdits) {
  publish({{"a", "1"}});
  const auto refuses = [&](const std::string& message, const ConfigEdit& edit, const ReleaseOptions& options = {}) {
    expect_refusal(Code::kInvalidArgument, message, [&] { return releases.publish(edit, options); });
  };
  refuses("no keys", {.replace = true});
  refuses("empty name", {.set = {{"", "1"}}});
  refuses("control character", {.set = {{"a\n", "1"}}});
  refuses("longer than 256", {.set = {{std::string(257, 'n'), "1"}}});
  refuses("no such key", {.remove = {"b"}});
  refuses("both set and removed", {.set = {{"a", "2"}}, .remove = {"a"}});
  refuses("message is not UTF-8", {.set = {{"a", "2"}}}, {.message = "\xff"});
  refuses("percentage or a label", {.set = {{"a", "2"}}}, {.canary = CanarySelector{}});
  refuses("from 1 to 100", {.set = {{"a", "2"}}}, {.canary = CanarySelector{.percent = 0}});
}

TEST_F(Releases, TouchesLeasedKeysOnlyIfTheyAreNamed) {
  publish({{"a", "1"}});
  (void)put_with_ttl(client, prefix + "owner", "me", 600s).or_throw();
  expect_refusal(Code::kInvalidArgument, "owner: has a lease", [&] { return releases.publish({.set = {{"a", "2"}}}); });
  expect_refusal(Code::kInvalidArgument, "owner: has a lease", [&] { return releases.rollback(1); });
  publish({{"owner", "me"}});
  EXPECT_EQ(client.range({.key = prefix + "owner"}).or_throw().kvs.at(0).lease, LeaseId{});
}

TEST_F(Releases, KeepsPrefixesApart) {
  for (const char* invalid : {"", "/", "/config-releases", "/config-releases/v1/a/", "/config-", "a#/"})
    EXPECT_FALSE(ConfigReleases::open(client, invalid)) << invalid;
  put("app/orders-eu/a", "sibling");
  const auto at = [&](const std::string& name) { return ConfigReleases::open(client, prefix + name).or_throw(); };
  (void)at("app/orders").publish({.set = {{"a", "1"}}, .replace = true}).or_throw();
  EXPECT_EQ(live(), (ConfigMap{{"app/orders-eu/a", "sibling"}, {"app/orders/a", "1"}}));
  for (const char* other : {"app/", "app/orders/db/"})
    expect_refusal(Code::kFailedPrecondition, "overlaps", [&] { return at(other).publish({.set = {{"b", "1"}}}); });
  (void)at("app/orders-eu").publish({}).or_throw();
  std::vector<std::string> listed;
  for (const ReleasePrefix& one : ConfigReleases::list(client).or_throw()) {
    if (one.prefix.starts_with(prefix) && one.live) listed.push_back(one.prefix.substr(prefix.size()));
  }
  EXPECT_THAT(listed, ::testing::ElementsAre("app/orders-eu/", "app/orders/"));
}

TEST_F(Releases, BasedOnConflictsOnlyWithChangesOfThePrefix) {
  const std::vector<std::function<void()>> changes = {
      [&] { put("a", "direct"); }, [&] { put("new", "1"); }, [&] { del("b"); }, [&] { del("unreleased"); },
      [&] {
        start_canary({{"a", "canary"}}), (void)releases.abort().or_throw();
      }};
  for (const bool compacted : {false, true}) {
    for (const bool counted : {false, true}) {
      for (std::size_t i = 0; i <= changes.size(); ++i) {
        SCOPED_TRACE(::testing::Message() << "change " << i << ", compacted " << compacted << ", counted " << counted);
        (void)releases.publish({.set = {{"a", "1"}, {"b", "1"}}, .replace = true}).or_throw();
        put("unreleased", "1");
        const ReleaseStatus seen = status();
        ConfigEdit edit{.set = {{"a", "2"}, {"unreleased", "2"}}, .based_on = {.revision = seen.revision}};
        if (counted) edit.based_on.key_count = seen.values.size();
        (void)client.put(keys.instance("i"), encode(internal::releases::ReportRecord{})).or_throw();
        if (i < changes.size()) changes[i]();
        if (compacted) compact();
        if (i < changes.size()) {
          expect_refusal(Code::kAborted, "since revision", [&] { return releases.publish(edit); });
        } else {
          EXPECT_TRUE(releases.publish(edit).or_throw().created);
        }
      }
    }
  }
}

TEST_F(Releases, BasedOnAReleaseRequiresItToBeLiveWithoutDrift) {
  const auto based_on = [&](std::int64_t number) {
    return releases.publish({.set = {{"a", std::to_string(number)}}, .based_on = {.release = number}});
  };
  EXPECT_TRUE(based_on(0));
  expect_refusal(Code::kAborted, "release 1 is live", [&] { return based_on(0); });
  EXPECT_TRUE(based_on(1));
  put("a", "direct");
  expect_refusal(Code::kAborted, "changed directly", [&] { return based_on(2); });
}

TEST_F(Releases, AChangeBetweenCheckAndCommitConflicts) {
  publish({{"workers", "1"}, {"b", "1"}});
  for (const auto& change :
       std::vector<std::function<void()>>{[&] { put("workers", "2"); }, [&] { put("c", "1"); }, [&] { del("b"); },
                                          [&] {
                                            publish({{"d", "1"}});
                                          },
                                          [&] { releases.set_schema({.text = kWorkersSchema}).or_throw(); }}) {
    Revision changed{};
    const auto result = interrupted_by([&] { change(), changed = revision(); }).publish({.set = {{"workers", "80"}}});
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().code, Code::kAborted);
    EXPECT_EQ(revision(), changed);
  }
}

TEST_F(Releases, ConcurrentPublishersLoseNoEdit) {
  publish({{"count", "0"}});
  const auto increment_three_times = [&] {
    for (int done = 0; done < 3;) {
      const ReleaseStatus seen = status();
      const auto result = releases.publish({.set = {{"count", std::to_string(std::stoi(seen.values.at("count")) + 1)}},
                                            .based_on = {.revision = seen.revision}});
      ASSERT_TRUE(result || result.error().code == Code::kAborted) << result.error().message;
      done += result ? 1 : 0;
    }
  };
  {
    std::vector<std::jthread> publishers(4);
    for (std::jthread& publisher : publishers) publisher = std::jthread(increment_three_times);
  }
  for (int number = 1; number <= 13; ++number)
    EXPECT_EQ(releases.get(number).or_throw().values.at("count"), std::to_string(number - 1));
  EXPECT_EQ(live(), (ConfigMap{{"count", "12"}}));
}

TEST_F(Releases, RetentionSparesTheLiveReleaseItsPredecessorAndTheCanary) {
  for (const char* value : {"1", "2", "3"}) publish({{"a", value}});
  releases.set_retention(1).or_throw();
  EXPECT_EQ(history(), "3 live, 2 superseded");
  start_canary({{"a", "4"}});
  (void)releases.abort().or_throw();
  start_canary({{"a", "5"}});
  EXPECT_EQ(history(), "5 canary, 3 live, 2 superseded");
  (void)releases.promote().or_throw();
  EXPECT_EQ(history(), "5 live, 3 superseded");
  EXPECT_EQ(client.range({.key = keys.base(), .prefix = true, .count_only = true}).or_throw().count, 5);
  expect_refusal(Code::kInvalidArgument, "from 1 to 1000", [&] { return releases.set_retention(0); });
  releases.set_retention(3).or_throw();
  for (const char* value : {"6", "7", "8"}) publish({{"a", value}});
  EXPECT_EQ(history(), "8 live, 7 superseded, 6 superseded");
}

TEST_F(Releases, NeverOverwritesRecordsThatItCannotRead) {
  publish({{"a", "1"}});
  const auto attempt = [&] { return releases.publish({.set = {{"a", "2"}}}); };
  (void)client.put(keys.content(1), internal::releases::encode_content({{"a", "other"}})).or_throw();
  expect_refusal(Code::kDataLoss, "does not match its digest", [&] { return releases.rollback(1); });
  (void)client.put(keys.schema(), "{").or_throw();
  expect_refusal(Code::kDataLoss, "#schema", attempt);
  EXPECT_TRUE(releases.remove_schema().or_throw());
  (void)client.put(keys.state(), R"({"version": 2})").or_throw();
  expect_refusal(Code::kUnimplemented, "#state: the state record has version 2", attempt);
  const auto listed = ConfigReleases::list(client).or_throw();
  EXPECT_THAT(listed, ::testing::Contains(::testing::Field(&ReleasePrefix::problem, ::testing::HasSubstr(prefix))));
  (void)client.del(keys.state()).or_throw();
  expect_refusal(Code::kDataLoss, "state is missing", attempt);
}

TEST_F(Releases, StaysWithinTheKeyPrefix) {
  ClientOptions options = server().options();
  options.key_prefix = "tenant/";
  const Client tenant = Client::open(options).or_throw();
  const ConfigReleases inside = ConfigReleases::open(tenant, "app/").or_throw();
  inside.set_retention(1).or_throw();
  for (const char* value : {"1", "2", "3"}) (void)inside.publish({.set = {{"a", value}}}).or_throw();
  EXPECT_EQ(client.range({.key = "tenant/", .prefix = true, .count_only = true}).or_throw().count, 6);
  EXPECT_EQ(ConfigReleases::list(tenant).or_throw().size(), 1u);
}

TEST_F(Releases, KeysHaveOneHistoryAcrossKeyPrefixes) {
  const auto at = [&](const std::string& key_prefix, const std::string& name) {
    ClientOptions options = server().options();
    options.key_prefix = key_prefix;
    return ConfigReleases::open(Client::open(options).or_throw(), name).or_throw();
  };
  const ConfigEdit edit{.set = {{"workers", "80"}}};
  const auto refuses = [&](const ConfigReleases& second, const std::string& message) {
    const Code code = Code::kFailedPrecondition;
    expect_refusal(code, message, [&] { return second.publish(edit, {.force = true}); });
    expect_refusal(code, message, [&] { return second.check(edit); });
    expect_refusal(code, message, [&] { return second.rollback(1); });
    expect_refusal(code, message, [&] { return second.promote(); });
    expect_refusal(code, message, [&] { return second.abort(); });
    expect_refusal(code, message, [&] { return second.set_schema({.text = "{}"}); });
    expect_refusal(code, message, [&] { return second.set_retention(2); });
  };
  // Reports are no history, and do not hide one.
  for (const char* name : {"app/a/", "app/orders/", "free/"})
    (void)client.put("prod/" + internal::releases::Keys(name).instance("i"), "").or_throw();
  at("prod/", "app/orders/").set_schema({.text = kWorkersSchema}).or_throw();
  for (const char* name : {"prod/app/orders/", "prod/app/orders/db/", "prod/app/", "prod/"})
    refuses(at("", name), R"(as "app/orders/" under the key prefix "prod/")");
  refuses(at("prod", "/app/orders/"), R"(under the key prefix "prod/")");
  for (const char* name : {"prod/app/orders-eu/", "prod/free/"}) EXPECT_TRUE(at("", name).publish(edit));
  refuses(at("prod/", "free/"), R"(as "prod/free/" without a key prefix)");
}

TEST_F(Releases, RefusesAnAgePrivateKeyInPlainText) {
  const std::string digits(58, 'Q');
  std::string utf16 = "\xff\xfe";
  for (const char c : "AGE-SECRET-KEY-1" + digits) utf16.append({c, '\0'});
  for (const std::string& text : {"# AGE-SECRET-KEY-1...\nAGE-SECRET-KEY-1" + digits, "AGE-SECRET-KEY-PQ-1" + digits,
                                  "key: age-secret-key-1" + digits + "\n", utf16}) {
    expect_refusal(Code::kInvalidArgument, "k: holds an age private key", [&] {
      return releases.publish({.set = {{"k", text}}, .check_syntax = false});
    });
  }
  publish({{"README", "The key begins with AGE-SECRET-KEY-1, and belongs in /etc/orders/, not into this directory."}});
}

TEST(ReleasePermissions, TwoPrefixPermissionsSuffice) {
  testing::AuthServer secured;
  const AuthRange live = AuthRange::prefix("config/app/");
  const AuthRange data = AuthRange::prefix("/config-releases/v1/config/app/#");
  testing::add_user(secured.root, "writer", {{AuthAccess::kReadWrite, live}, {AuthAccess::kReadWrite, data}});
  testing::add_user(secured.root, "reader", {{AuthAccess::kRead, live}, {AuthAccess::kReadWrite, data}});
  const auto as = [&](const std::string& user) {
    return ConfigReleases::open(Client::open(secured.options(user)).or_throw(), "config/app/").or_throw();
  };
  const ConfigReleases writer = as("writer");
  EXPECT_EQ(writer.publish({.set = {{"a", "1"}}}).or_throw().release.author, "writer");
  (void)writer.publish({.set = {{"a", "2"}}}, {.canary = CanarySelector{.percent = 1}}).or_throw();
  (void)writer.promote().or_throw();
  writer.set_retention(1).or_throw();
  (void)writer.rollback(1).or_throw();

  const ConfigReleases reader = as("reader");
  const Revision before = reader.status().or_throw().revision;
  const auto denied = reader.publish({.set = {{"a", "3"}}});
  ASSERT_FALSE(denied);
  EXPECT_EQ(denied.error().code, Code::kPermissionDenied);
  EXPECT_EQ(reader.status().or_throw().revision, before);
}

TEST(ReleasePermissions, ListsWhatTheRolesAllowWithinTheKeyPrefix) {
  testing::AuthServer secured;
  const std::string root = "tenant//config-releases/v1/";
  for (const char* name : {"a", "b", "c", "d/1", "d/2", "e", "z"})
    (void)secured.root.put(root + name + "/#state", encode(internal::releases::StateRecord{})).or_throw();
  (void)secured.root.put(root + "e/#instance/i", "").or_throw();
  testing::add_user(secured.root, "lister",
                    {{AuthAccess::kRead, AuthRange::prefix(root + "a/#")},
                     {AuthAccess::kWrite, AuthRange::prefix(root + "b/#")},
                     {AuthAccess::kRead, AuthRange::prefix("/config-releases/")},
                     {AuthAccess::kReadWrite, AuthRange::prefix(root + "d/")},
                     {AuthAccess::kReadWrite, AuthRange::prefix(root + "e/#instance/")},
                     {AuthAccess::kRead, AuthRange::from(root + "x")}});
  ClientOptions options = secured.options("lister");
  options.key_prefix = "tenant/";
  std::vector<std::string> listed;
  for (const ReleasePrefix& one : ConfigReleases::list(Client::open(options).or_throw()).or_throw())
    listed.push_back(one.prefix);
  EXPECT_THAT(listed, ::testing::ElementsAre("a/", "d/1/", "d/2/", "z/"));
}

}  // namespace
}  // namespace conclave::releases_test
