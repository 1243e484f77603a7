// A ConfigReloader with layers, against a server.
#include <future>

#include "conclave/watch.h"
#include "config/config_values.h"
#include "config/release_layout.h"
#include "layers_fixture.h"
#include "support/test_auth.h"

namespace conclave::layers_process_test {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using testing::encrypted;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

TEST_F(ConfigLayers, ATransactionOverTwoLayersIsSeenWhole) {
  put("common/app.yaml", "pool: {shared: 0}");
  auto config = options();
  config.validate = [](const Settings& settings) {
    EXPECT_EQ(settings.shared, settings.own);
    return Status();
  };
  const Reloader reloader = start(config);
  EXPECT_TRUE(log.gets("the layer \"orders/\" has no keys"));
  for (int i = 1; i <= 50; ++i) {
    Txn txn;
    txn.then(op::put("common/app.yaml", "pool: {own: 0, shared: " + std::to_string(i) + "}"))
        .then(op::put("orders/app.yaml", "pool: {own: " + std::to_string(i) + "}"));
    (void)client.commit(txn).or_throw();
  }
  EXPECT_TRUE(reaches(reloader, {50, 50}));
  EXPECT_THAT(rejections.text(), IsEmpty());
}

TEST_F(ConfigLayers, ErrorsAndUnreadNamesGiveTheLayer) {
  put("common/app.yaml", "pool:\n  shared: 1\n  typo: 1");
  put("orders/app.yaml", "pool: {own: 2}");
  const Reloader reloader = start(options());
  EXPECT_TRUE(log.gets("no field reads: common/app.yaml: line 3: pool.typo"));
  put("common/app.yaml", "\npool: {shared: 100}");
  EXPECT_TRUE(rejections.gets("common/app.yaml: line 2: pool.shared: \"100\" must be between 0 and 99"));
  put("orders/app.yaml", "pool: {shared: 3}");
  EXPECT_TRUE(reaches(reloader, {3, 0}));
}

TEST_F(ConfigLayers, TheUnreadNamesOfTheOwnLayerComeFirst) {
  std::string foreign;
  for (int i = 0; i < 25; ++i) {
    foreign += "foreign" + std::to_string(i) + ": 1\n";
    put("common/foreign" + std::to_string(i), "1");
  }
  put("common/app.yaml", foreign);
  put("orders/app.yaml", "pool: {onw: 2}");
  put("orders/stray", "1");
  const Reloader reloader = start(options());
  EXPECT_TRUE(log.gets("no field reads: orders/app.yaml: line 1: pool.onw; orders/stray; common/app.yaml: line 1"));
}

TEST_F(ConfigLayers, AReaderWithDefaultOptionsIsCounted) {
  (void)publish(orders, {{"app.yaml", "pool: {own: 1}"}});
  const Reloader named = start_reporting(options());
  const auto own = Fields<Settings>{}.optional("pool.own", &Settings::own, between(0, 5));
  const Reloader plain = start({.prefix = "orders/", .bind = yaml_document("app.yaml", own), .call = {.timeout = 30s}});
  EXPECT_EQ(roll_out(orders, "pool: {own: 6}", true).outcome, RolloutOutcome::kFailed);
}

TEST_F(ConfigLayers, AReaderWithoutAnIdEmptiesItsReportBeforeItLeaves) {
  put("orders/app.yaml", "pool: {own: 1}");
  const std::string instances = internal::releases::Keys("orders/").instances();
  Watch reports = Watch::open(client, {.key = instances, .prefix = true, .prev_kv = true, .puts = false}).or_throw();
  reports.wait_ready().or_throw();
  const auto last_report = [&](const std::string& id) {
    auto config = options();
    config.adoption = {.id = id, .ttl = 1h};
    (void)Reloader::open(client, config).or_throw();
    const WatchBatch removal = reports.next({.timeout = 30s}).or_throw();
    return internal::releases::decode_report(removal.events.at(0).previous.value().value).or_throw();
  };
  EXPECT_EQ(last_report(""), internal::releases::ReportRecord{});
  EXPECT_TRUE(last_report("named").accepts_canary);
}

TEST_F(ConfigLayers, AShortJobDoesNotFailAWaitButANamedInstanceIsMissed) {
  (void)publish(orders, {{"app.yaml", "pool: {own: 1}"}});
  const Reloader service = start_reporting(options());
  for (const std::string id : {"", "named"}) {
    auto config = options();
    config.adoption = {.id = id};
    Client job = server.client();
    const Reloader reloader = Reloader::open(job, config).or_throw();
    const Released released = publish(orders, {{"app.yaml", "password: x" + id}});
    job.close({.timeout = 30s}).or_throw();
    EXPECT_EQ(
        orders.wait(released).or_throw().counts,
        (id.empty() ? AdoptionCounts{.total = 1, .applied = 1} : AdoptionCounts{.total = 2, .applied = 1, .gone = 1}));
  }
}

TEST_F(ConfigLayers, APrefixThatCannotHaveReleasesStillReportsToItsLayers) {
  (void)publish(common, {{"app.yaml", "pool: {shared: 1}"}});
  put("a#b/app.yaml", "pool: {own: 2}");
  const Reloader reloader = start(options("a#b/"));
  EXPECT_EQ(roll_out(common, "pool: {shared: 2}").outcome, RolloutOutcome::kApplied);
  EXPECT_EQ(reloader.snapshot()->value, (Settings{2, 2}));
  EXPECT_EQ(testing::keys_below(client, "/config-releases/v1/a"), 0);
  EXPECT_THAT(log.text(), Not(HasSubstr("configuration")));
}

TEST_F(ConfigLayers, UnusableListsOfLayersAreRefused) {
  for (const auto& [inherits, problem] : std::map<std::vector<std::string>, std::string>{
           {{"orders"}, "twice"}, {{"a", "a/"}, "twice"}, {{""}, "empty"}, {std::vector<std::string>(17, "a"), "16"}}) {
    auto config = options();
    config.inherits = inherits;
    EXPECT_THAT(open(config, server.options()).error().message, AllOf(HasSubstr("inherits: "), HasSubstr(problem)));
  }
}

TEST_F(ConfigLayers, NeitherALostNorADeletedLayerIsSkipped) {
  put("common/app.yaml", "pool: {shared: 1}");
  put("orders/app.yaml", "pool: {own: 2}");
  const Reloader reloader = start(options());
  server.kill();
  server.replace();
  server.start();
  client = server.client();
  put("orders/app.yaml", "pool: {own: 3}");
  EXPECT_TRUE(rejections.gets("common/: the prefix no longer has any keys"));
  EXPECT_EQ(reloader.snapshot()->value, (Settings{1, 2}));
  put("common/app.yaml", "pool: {shared: 4}");
  EXPECT_TRUE(reaches(reloader, {4, 3}));
  (void)client.del("orders/app.yaml").or_throw();
  EXPECT_TRUE(rejections.gets("orders/: the prefix no longer has any keys"));
  EXPECT_EQ(reloader.snapshot()->value, (Settings{4, 3}));
}

TEST_F(ConfigLayers, AnInstanceThatAcceptedALayersAbortedFirstReleaseGivesItUp) {
  put("orders/app.yaml", "pool: {own: 2}");
  const Reloader tolerant = start(options());
  const Reloader strict = start(options("orders/", 5));
  const Released released = publish(common, {{"app.yaml", "pool: {shared: 9}"}});
  EXPECT_TRUE(reaches(tolerant, {9, 2}));
  EXPECT_TRUE(common.wait(released).or_throw().aborted);
  EXPECT_TRUE(reaches(tolerant, {0, 2}));
}

TEST_F(ConfigLayers, ANewInstanceDoesNotStartWithoutADeletedLayer) {
  (void)publish(common, {{"app.yaml", "password: changeme"}});
  (void)publish(orders, {{"app.yaml", "password: x"}});
  (void)client.del("orders/app.yaml").or_throw();
  auto opening = std::async(std::launch::async, [this] { return start(options()); });
  EXPECT_TRUE(rejections.gets("orders/: the prefix no longer has any keys"));
  (void)orders.rollback(1).or_throw();
  EXPECT_EQ(opening.get().snapshot()->value.password, "x");
}

TEST_F(ConfigLayers, TheKeysOfAnInnerLayerDoNotHideALoss) {
  put("common/app.yaml", "pool: {shared: 1}");
  put("common/eu/app.yaml", "pool: {own: 2}");
  const Reloader reloader = start(options("common/eu/"));
  server.kill();
  server.replace();
  server.start();
  client = server.client();
  for (const char* own : {"3", "4", "5"}) put("common/eu/app.yaml", std::string("pool: {own: ") + own + "}");
  EXPECT_TRUE(rejections.gets("common/: the prefix no longer has any keys"));
  put("common/app.yaml", "pool: {shared: 4}");
  EXPECT_TRUE(reaches(reloader, {4, 5}));
  EXPECT_THAT(log.text(), Not(HasSubstr("has no keys")));
}

TEST_F(ConfigLayers, TheCacheFileHasAllLayersAndOnlyEncryptedSecrets) {
  put("common/app.yaml", "pool: {shared: 1}");
  put("orders/app.yaml.age", encrypted(std::string("password: ") + kSecret));
  auto config = options();
  config.cache_file = cache;
  config.identity_file = testing::identity_path();
  (void)start(config);
  const auto cached = internal::read_config(cache, "orders/").or_throw();
  EXPECT_EQ(cached.values, (ConfigMap{{"app.yaml.age", client.get("orders/app.yaml.age").or_throw().value().value}}));
  server.kill();
  config.call.timeout = 200ms;
  EXPECT_EQ(start(config).snapshot()->value, (Settings{1, 0, kSecret}));
  config.inherits.emplace_back("zone/");
  EXPECT_FALSE(open(config, server.options()));
  EXPECT_TRUE(log.gets("lacks the layer \"zone/\""));
}

TEST_F(ConfigLayers, TheGoldenCacheFileIsReadAndWrittenUnchanged) {
  const std::string golden = testing::source_path("tests/golden/layers-1/cache.json");
  const auto cached = internal::read_config(golden, "orders/").or_throw();
  internal::write_config(cache, "orders/", cached, cached.inherited).or_throw();
  EXPECT_EQ(text_of_file(cache), text_of_file(golden));
  server.kill();
  auto config = options();
  config.cache_file = cache;
  config.identity_file = testing::identity_path();
  config.call.timeout = 200ms;
  EXPECT_EQ(start(config).snapshot()->value, (Settings{1, 2, "golden-secret"}));
}

TEST_F(ConfigLayers, ASharedReleaseCoversEveryServiceThatInheritsIt) {
  (void)publish(common, {{"app.yaml", "pool: {shared: 1}"}});
  const Reloader tolerant = start_reporting(options());
  const Reloader strict = start_reporting(options("billing/", 5));
  EXPECT_EQ(roll_out(common, "pool: {shared: 2}").summary, "2 of 2 instances applied release 2");

  const Rollout canary = roll_out(common, "pool: {shared: 6}", true);
  EXPECT_TRUE(canary.aborted);
  const auto culprit = std::ranges::find(canary.instances, AdoptionState::kRejected, &InstanceAdoption::state);
  ASSERT_NE(culprit, canary.instances.end());
  EXPECT_EQ(culprit->id, "pod-0@billing/");
  EXPECT_EQ(culprit->reason, "common/app.yaml: line 1: pool.shared: \"6\" must be between 0 and 5");
  EXPECT_TRUE(reaches(tolerant, {2}));

  EXPECT_EQ(common.wait(common.rollback(1).or_throw()).or_throw().outcome, RolloutOutcome::kApplied);
  EXPECT_EQ(strict.snapshot()->value, Settings{1});
}

TEST_F(ConfigLayers, ABadCanaryLeavesThatOfAnotherLayerAlone) {
  (void)publish(common, {{"app.yaml", "pool: {shared: 1}"}});
  (void)publish(orders, {{"app.yaml", "pool: {own: 1}"}});
  const Reloader reloader = start_reporting(options());
  EXPECT_EQ(roll_out(common, "pool: {shared: 2}", true).outcome, RolloutOutcome::kApplied);
  EXPECT_TRUE(roll_out(orders, "pool: {own: 100}", true).aborted);
  EXPECT_EQ(common.status().or_throw().canary_adoption, (AdoptionCounts{.total = 1, .applied = 1}));
  EXPECT_EQ(roll_out(orders, "pool: {own: 3}", true).outcome, RolloutOutcome::kApplied);
  EXPECT_EQ(reloader.snapshot()->value, (Settings{2, 3}));
  EXPECT_EQ(reloader.release(), (RunningRelease{.number = 3, .canary = true}));
  (void)common.abort().or_throw();
  EXPECT_TRUE(reaches(reloader, {1, 3}));
}

TEST_F(ConfigLayers, GoodCanariesRunBesideAnyNumberOfBadOnes) {
  auto config = options();
  config.inherits = {"a/", "b/", "c/", "d/"};
  config.adoption = {.id = "pod-0"};
  config.bind = [](const ConfigSet& set) -> Result<Settings> {
    Settings settings;
    for (const auto& [name, value] : set.values()) {
      if (value == "bad") return fail(Code::kInvalidArgument, name + " is bad");
      settings.password += value == "good" ? name : "";
    }
    return settings;
  };
  const auto canary = [&](const std::string& layer, const std::string& value) {
    const auto releases = ConfigReleases::open(client, layer).or_throw();
    return releases.wait(publish(releases, {{layer, value}}, true), {.abort_on_failure = false}).or_throw();
  };
  for (const char* layer : {"a", "b", "c", "d", "orders"})
    (void)publish(ConfigReleases::open(client, layer).or_throw(), {{layer, "live"}});
  const Reloader reloader = start(config);
  EXPECT_THAT(canary("a", "bad").instances.at(0).reason, HasSubstr("a is bad"));
  EXPECT_THAT(canary("c", "bad").instances.at(0).reason, HasSubstr("c is bad"));
  EXPECT_EQ(canary("b", "good").outcome, RolloutOutcome::kApplied);
  EXPECT_THAT(canary("d", "bad").instances.at(0).reason, HasSubstr("d is bad"));
  EXPECT_EQ(canary("orders", "good").outcome, RolloutOutcome::kApplied);
  EXPECT_EQ(reloader.snapshot()->value.password, "borders");
  config.adoption = {.id = "pod-1"};
  EXPECT_TRUE(reaches(start(config), {.password = "borders"}));
}

TEST_F(ConfigLayers, AReleaseDuringAnotherLayersCanaryBecomesTheLastGoodOne) {
  (void)publish(common, {{"app.yaml", "pool: {shared: 1}"}});
  (void)publish(orders, {{"app.yaml", "pool: {own: 1}"}});
  auto config = options();
  config.cache_file = cache;
  const Reloader reloader = start_reporting(config);
  EXPECT_EQ(roll_out(common, "pool: {shared: 2}", true).outcome, RolloutOutcome::kApplied);
  EXPECT_EQ(roll_out(orders, "pool: {own: 2}").outcome, RolloutOutcome::kApplied);
  const auto cached = internal::read_config(cache, "orders/").or_throw();
  EXPECT_EQ(cached.values.at("app.yaml"), "pool: {own: 2}");
  EXPECT_EQ(cached.inherited.at("common/").at("app.yaml"), "pool: {shared: 1}");
  EXPECT_EQ(roll_out(orders, "pool: {own: 100}").outcome, RolloutOutcome::kFailed);
  (void)common.abort().or_throw();
  EXPECT_TRUE(reaches(reloader, {1, 2}));
}

TEST_F(ConfigLayers, ABadReleaseIsNotBlamedOnAnotherLayer) {
  (void)publish(common, {{"app.yaml", "pool: {shared: 1}"}});
  (void)publish(orders, {{"app.yaml", "pool: {own: 1}"}});
  const Reloader reloader = start_reporting(options());
  EXPECT_EQ(roll_out(orders, "pool: {own: 4711}").outcome, RolloutOutcome::kFailed);
  EXPECT_EQ(common.status().or_throw().adoption, (AdoptionCounts{.total = 1, .applied = 1}));
  // The shared release cannot arrive, and its publisher learns why, but not the other team's value.
  const Rollout blocked = roll_out(common, "pool: {shared: 2}");
  EXPECT_EQ(blocked.outcome, RolloutOutcome::kFailed);
  EXPECT_THAT(blocked.instances.at(0).reason, AllOf(HasSubstr("orders/app.yaml: line 1"), Not(HasSubstr("4711"))));
  EXPECT_EQ(roll_out(orders, "pool: {own: 3}").outcome, RolloutOutcome::kApplied);
  EXPECT_TRUE(soon([&] { return common.status().or_throw().adoption.applied == 1; }));
}

TEST_F(ConfigLayers, APrefixWithoutItsSlashLoadsOnlyItsOwnKeysAlsoFromAnOldCacheFile) {
  put("orders/key", "1");
  put("orders-eu/key", "2");
  ConfigOptions<ConfigMap> config{.prefix = "orders",
                                  .bind = [](const ConfigSet& set) { return set.values(); },
                                  .cache_file = cache,
                                  .call = {.timeout = 30s},
                                  .adoption = std::nullopt};
  const auto loaded = [&] { return ConfigReloader<ConfigMap>::open(client, config).or_throw().snapshot()->value; };
  EXPECT_EQ(loaded(), (ConfigMap{{"key", "1"}}));
  server.kill();
  config.call.timeout = 200ms;
  internal::write_config(cache, "orders", {.values = {{"/key", "3"}, {"-eu/key", "4"}}}).or_throw();
  EXPECT_EQ(loaded(), (ConfigMap{{"key", "3"}}));
}

using ConfigLayerRoles = LayersTest;

TEST_F(ConfigLayerRoles, AnUnreadableLayerIsNamedAndHoldsBackTheOthers) {
  const testing::AuthServer auth;
  const AuthPermission shared{AuthAccess::kRead, AuthRange::prefix("common/")};
  testing::add_user(auth.root, "app", {{AuthAccess::kRead, AuthRange::prefix("orders/")}});
  (void)auth.root.put("orders/app.yaml", "pool: {own: 1}").or_throw();
  auto config = options();
  config.call.timeout = 2s;
  EXPECT_FALSE(open(config, auth.options("app")));
  EXPECT_TRUE(log.gets("cannot read the layer \"common/\""));
  auth.admin.grant_permission("app", shared).or_throw();
  const Reloader reloader = open(options(), auth.options("app")).or_throw();

  auth.admin.revoke_permission("app", shared.range).or_throw();
  (void)auth.root.put("orders/app.yaml", "pool: {own: 2}").or_throw();
  EXPECT_TRUE(soon([&] { return reloader.staleness() > 0ms; }));
  EXPECT_EQ(reloader.snapshot()->value, (Settings{0, 1}));
  auth.admin.grant_permission("app", shared).or_throw();
  EXPECT_TRUE(reaches(reloader, {0, 2}));
}

TEST_F(ConfigLayerRoles, TheDocumentedRoleReportsToEachLayerThatItCovers) {
  const testing::AuthServer auth;
  testing::add_user(auth.root, "app", {{AuthAccess::kRead, AuthRange::prefix("common/")}});
  const auto grant = [&](const std::string& prefix) {
    const std::string history = "/config-releases/v1/" + prefix + "#";
    auth.admin.grant_permission("app", {AuthAccess::kRead, AuthRange::prefix(prefix)}).or_throw();
    auth.admin.grant_permission("app", {AuthAccess::kRead, AuthRange::prefix(history)}).or_throw();
    auth.admin.grant_permission("app", {AuthAccess::kWrite, AuthRange::prefix(history + "instance/")}).or_throw();
  };
  const auto applied = [&](const std::string& prefix) {
    std::vector<std::string> ids;
    for (const auto& one : ConfigReleases::open(auth.root, prefix).or_throw().status().or_throw().instances) {
      if (one.state == AdoptionState::kApplied) ids.push_back(one.id);
    }
    return ids;
  };
  for (const char* prefix : {"common/", "orders/"})
    (void)ConfigReleases::open(auth.root, prefix).or_throw().publish({.set = {{"app.yaml", "{}"}}}).or_throw();
  grant("orders/");
  auto config = options();
  config.adoption = {.id = "a"};
  const Reloader reloader = open(config, auth.options("app")).or_throw();
  EXPECT_THAT(applied("orders/"), ElementsAre("a"));
  EXPECT_TRUE(log.gets("no permission to read the release data below /config-releases/v1/common/#"));
  grant("common/");
  EXPECT_TRUE(soon([&] { return applied("common/") == std::vector<std::string>{"a@orders/"}; }));
}

}  // namespace
}  // namespace conclave::layers_process_test
