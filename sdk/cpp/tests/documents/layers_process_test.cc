// A ConfigReloader with layers and secrets, against a server.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <future>
#include <sstream>
#include <stdexcept>

#include "conclave/config.h"
#include "conclave/config_releases.h"
#include "conclave/watch.h"
#include "conclave/yaml.h"
#include "config/config_values.h"
#include "config/release_layout.h"
#include "runtime/guarded.h"
#include "runtime/random.h"
#include "support/test_auth.h"
#include "support/test_secrets.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::layers_process_test {
namespace {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::ElementsAre;
using testing::encrypted;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::StartsWith;

constexpr const char* kSecret = "marked-s3cret-91c4";
constexpr const char* kOtherIdentity = "AGE-SECRET-KEY-13JDGJQ2AAPYQV92257SKU6A7EPTHLM4AXKU224GLVN28MXZDZW9QF2V7EJ\n";

struct Settings {
  int shared = 0;
  int own = 0;
  std::string password = {};
  bool operator==(const Settings&) const = default;
};
using Reloader = ConfigReloader<Settings>;

template <class Condition>
bool soon(Condition condition) {
  return testing::eventually(condition, 30s);
}

std::string text_of_file(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

// Lines from any thread.
class Transcript {
 public:
  void add(const std::string& line) {
    const internal::MutexGuard lock(mutex_);
    text_ += line + '\n';
  }
  std::string text() const {
    const internal::MutexGuard lock(mutex_);
    return text_;
  }
  bool gets(const std::string& part) const {
    const bool found = soon([&] { return text().find(part) != std::string::npos; });
    if (!found) ADD_FAILURE() << "expected " << part << " in:\n" << text();
    return found;
  }

 private:
  mutable internal::AnnotatedMutex mutex_;
  std::string text_ CONCLAVE_GUARDED_BY(mutex_);
};

class LayersTest : public ::testing::Test {
 protected:
  LayersTest() { std::filesystem::create_directory(directory); }
  ~LayersTest() override { std::filesystem::remove_all(directory); }

  ConfigOptions<Settings> options(const std::string& prefix = "orders/", int shared_max = 99) {
    const auto fields = Fields<Settings>{}
                            .optional("pool.shared", &Settings::shared, between(0, shared_max))
                            .optional("pool.own", &Settings::own, between(0, 99))
                            .optional("password", &Settings::password);
    return {.prefix = prefix,
            .bind = yaml_document("app.yaml", fields),
            .on_rejected = [this](Revision, const Error& why) { rejections.add(why.message); },
            .call = {.timeout = 30s},
            .settle = 0ms,
            .inherits = {"common"}};
  }
  Result<Reloader> open(ConfigOptions<Settings> config, ClientOptions connection) {
    connection.log = [this](const LogLine& line) { log.add(std::string(line.text)); };
    return Reloader::open(Client::open(connection).or_throw(), std::move(config));
  }
  static bool reaches(const Reloader& reloader, const Settings& wanted) {
    return soon([&] { return reloader.snapshot()->value == wanted; });
  }

  Transcript log;
  Transcript rejections;
  const std::string directory = ::testing::TempDir() + "conclave-layers-" + internal::random_hex(16);
  const std::string cache = directory + "/cache";
};

class ConfigLayers : public LayersTest {
 protected:
  Reloader start(ConfigOptions<Settings> config) { return open(std::move(config), server.options()).or_throw(); }
  Reloader start_reporting(ConfigOptions<Settings> config) {
    config.adoption = {.id = "pod-0"};
    return start(std::move(config));
  }
  void put(const std::string& key, const std::string& value) const { (void)client.put(key, value).or_throw(); }
  static Released publish(const ConfigReleases& releases, ConfigMap values, bool canary = false) {
    return releases
        .publish({.set = std::move(values)},
                 {.canary = canary ? std::optional(CanarySelector{.percent = 100}) : std::nullopt})
        .or_throw();
  }
  static Rollout roll_out(const ConfigReleases& releases, const std::string& yaml, bool canary = false) {
    return releases.wait(publish(releases, {{"app.yaml", yaml}}, canary), {.abort_on_failure = canary}).or_throw();
  }

  testing::TestServer server;
  Client client = server.client();
  const ConfigReleases common = ConfigReleases::open(client, "common/").or_throw();
  const ConfigReleases orders = ConfigReleases::open(client, "orders/").or_throw();
};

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

TEST_F(ConfigLayers, NoMessageQuotesASecret) {
  const std::string secret = kSecret;
  put("common/app.yaml", "pool: {shared: 1}");
  auto config = options();
  config.identity_file = testing::identity_path();
  config.validate = [](const Settings& settings) -> Status {
    if (settings.own == 1) return fail(Code::kInvalidArgument, "cannot log in with u:" + settings.password + "@db");
    if (settings.own == 2) throw std::runtime_error("thrown with " + settings.password.substr(2, 12));
    return {};
  };
  config.on_change = [](const auto&, const auto& now) { throw std::runtime_error("late " + now->value.password); };
  const Reloader reloader = start_reporting(config);
  std::string reports;
  for (const auto& [plain, message] :
       ConfigMap{{"pool: {own: " + secret + "}", "orders/app.yaml.age: line 1: pool.own: <value> is not"},
                 {"a: 1\nb: *" + secret, "orders/app.yaml.age: line 2"},
                 {"pool: {own: 1}\npassword: " + secret, "cannot log in with u:<secret>@db"},
                 {"pool: {own: 2}\npassword: " + secret, "thrown with <secret>"}}) {
    const Rollout rollout = orders.wait(publish(orders, {{"app.yaml.age", encrypted(plain)}})).or_throw();
    EXPECT_EQ(rollout.outcome, RolloutOutcome::kFailed);
    EXPECT_TRUE(rejections.gets(message));
    reports += rollout.instances.at(0).reason;
  }
  put("orders/app.yaml.age", encrypted(secret + ": 1\npassword: " + secret));
  EXPECT_TRUE(log.gets("no field reads: orders/app.yaml.age: line 1: <secret>") && log.gets("late <secret>"));
  EXPECT_THAT(log.text() + rejections.text() + reports, Not(HasSubstr("s3cret")));
}

TEST_F(ConfigLayers, NoMessageQuotesThePreviousSecret) {
  const std::string chinese = "\xE5\xAF\x86\xE7\xA0\x81";
  put("orders/app.yaml.age", encrypted(std::string("password: ") + kSecret));
  auto config = options();
  config.identity_file = testing::identity_path();
  config.validate = [&](const Settings& settings) -> Status {
    if (settings.own == 0) return {};
    return fail(Code::kInvalidArgument, std::string("cannot replace ") + kSecret + " with " + settings.password);
  };
  config.on_change = [](const auto& before, const auto&) { throw std::runtime_error("was " + before->value.password); };
  const Reloader reloader = start(config);
  put("orders/app.yaml.age", encrypted("pool: {own: 1}\npassword: " + chinese));
  EXPECT_TRUE(log.gets("cannot replace <secret> with <secret>"));
  put("orders/app.yaml.age", encrypted("password: next"));
  EXPECT_TRUE(log.gets("was <secret>"));
  EXPECT_THAT(log.text() + rejections.text(), Not(HasSubstr("s3cret")));
}

TEST_F(ConfigLayers, ASecretWithoutAnIdentityIsRejected) {
  put("orders/app.yaml", "password: changeme");
  put("orders/dog.age", "unknown");
  auto alone = options();
  alone.inherits.clear();
  const Reloader reloader = start_reporting(options());
  put("orders/app.yaml.age", encrypted("password: new"));
  EXPECT_TRUE(rejections.gets("orders/app.yaml.age: cannot decrypt it"));
  alone.call.timeout = 3s;
  const auto refused = open(alone, server.options());
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Code::kPermissionDenied);
  EXPECT_THAT(refused.error().message, StartsWith("orders/app.yaml.age: cannot decrypt it: no identity is given"));
}

TEST_F(ConfigLayers, AWrongKeyIsARejectionUntilTheIdentityFileHasTheRightOne) {
  put("orders/app.yaml", "password: old");
  auto config = options();
  config.identity_file = directory + "/key";
  EXPECT_THAT(open(config, server.options()).error().message, HasSubstr("identity_file: "));
  std::ofstream(config.identity_file) << kOtherIdentity;
  const Reloader reloader = start(config);
  put("orders/app.yaml.age", encrypted("password: new"));
  EXPECT_TRUE(rejections.gets("orders/app.yaml.age: cannot decrypt it: "));
  EXPECT_EQ(reloader.snapshot()->value.password, "old");
  std::ofstream(config.identity_file, std::ios::app) << text_of_file(testing::identity_path());
  EXPECT_TRUE(reaches(reloader, {.password = "new"}));

  std::filesystem::remove(config.identity_file);
  put("orders/app.yaml.age", encrypted("password: newer"));
  EXPECT_TRUE(reaches(reloader, {.password = "newer"}));
  EXPECT_TRUE(log.gets("its previous keys stay in use"));
  std::ofstream(config.identity_file) << kOtherIdentity << "AGE-SECRET-KEY-1TYPO";
  EXPECT_TRUE(log.gets("line 2 is no valid private key") && log.gets("so a restart would fail: orders/app.yaml.age"));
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
