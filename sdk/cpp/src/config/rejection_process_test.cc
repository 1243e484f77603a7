// What a reloader keeps, retries and logs when it rejects a set.
#include <gtest/gtest.h>

#include <atomic>
#include <stdexcept>

#include "conclave/config.h"
#include "config/config_values.h"
#include "support/test_files.h"
#include "support/test_log.h"
#include "support/test_releases.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::rejection_test {
namespace {

using namespace std::chrono_literals;

struct Settings {
  int workers = 1;
};
using Reloader = ConfigReloader<Settings>;

class ConfigRejection : public ::testing::Test {
 protected:
  Reloader open() const { return Reloader::open(client, options).or_throw(); }
  void store(const std::string& workers) const { (void)client.put("app/workers", workers).or_throw(); }
  void erase() const { (void)client.del("app/workers").or_throw(); }
  void wipe_cluster() {
    server.kill();
    server.replace();
    server.start();
  }
  bool rejects(int times) const {
    return testing::eventually([&] { return rejections == times; }, 30s);
  }
  static bool reaches(const Reloader& reloader, int workers) {
    return testing::eventually([&] { return reloader.snapshot()->value.workers == workers; }, 30s);
  }

  testing::TestServer server;
  Client client = server.client();
  const testing::TemporaryDirectory directory;
  const std::string cache = directory("cache");
  std::atomic<int> rejections = 0;
  ConfigOptions<Settings> options{.prefix = "app/",
                                  .bind = Fields<Settings>().optional("workers", &Settings::workers),
                                  .cache_file = cache,
                                  .on_rejected = [this](Revision, const Error&) { ++rejections; },
                                  .call = {.timeout = 60s}};
};

TEST_F(ConfigRejection, TheReportHasTheTypeOfAnExceptionButNotItsMessage) {
  testing::ReleaseWriter releases{client, "app/"};
  releases.publish({{"workers", "1"}});
  options.adoption = {.id = "a"};
  options.validate = [](const Settings& settings) -> Status {
    if (settings.workers == 2) throw std::invalid_argument("password hunter2");
    if (settings.workers == 3) return fail(Code::kInvalidArgument, "workers: too many");
    return {};
  };
  const Reloader reloader = open();
  const auto reason_for = [&](int workers) {
    releases.publish({{"workers", std::to_string(workers)}});
    internal::releases::Rejection rejection;
    EXPECT_TRUE(testing::eventually(
        [&] {
          if (const auto report = releases.report("a"); report && report->rejected) rejection = *report->rejected;
          return rejection.release == workers;
        },
        30s));
    return rejection.reason;
  };
  EXPECT_EQ(reason_for(2), "app/: bind or validate threw std::invalid_argument");
  EXPECT_EQ(reason_for(3), "app/workers: too many");
}

TEST_F(ConfigRejection, DeletingTheLastKeyKeepsTheValuesAlsoAfterARestart) {
  (void)open();  // leaves an empty cache file
  const Reloader reloader = open();
  EXPECT_EQ(reloader.snapshot()->value.workers, 1);
  store("8");
  ASSERT_TRUE(
      testing::eventually([&] { return !internal::read_config(cache, "app/").or_throw().values.empty(); }, 30s));
  erase();
  ASSERT_TRUE(rejects(1));
  EXPECT_EQ(reloader.snapshot()->value.workers, 8);
  EXPECT_EQ(open().snapshot()->value.workers, 8);
  options.allow_empty = true;
  EXPECT_EQ(open().snapshot()->value.workers, 1);
}

TEST_F(ConfigRejection, KeepsValuesAndCacheWhenTheClusterComesBackEmpty) {
  for (const char* workers : {"6", "7", "8"}) store(workers);
  const Reloader running = open();
  wipe_cluster();
  ASSERT_TRUE(rejects(1));
  const Reloader restarted = open();
  EXPECT_EQ(running.snapshot()->value.workers, 8);
  EXPECT_EQ(restarted.snapshot()->value.workers, 8);
  EXPECT_EQ(restarted.snapshot()->source, ViewSource::kDisk);
  store("9");
  EXPECT_TRUE(reaches(running, 9));
  EXPECT_TRUE(reaches(restarted, 9));
}

TEST_F(ConfigRejection, AMistypedPrefixLeavesTheCacheFile) {
  store("8");
  (void)open();
  options.prefix = "ap/";
  (void)open();
  EXPECT_EQ(internal::read_config(cache, "app/").or_throw().values.at("workers"), "8");
}

TEST_F(ConfigRejection, LeavesAnAbortedCanaryButKeepsALostOne) {
  testing::ReleaseWriter releases(client, "app/");
  releases.start_canary({{"workers", "8"}});
  options.adoption = AdoptionOptions{.id = "a"};
  const Reloader reloader = open();
  ASSERT_TRUE(reaches(reloader, 8));
  releases.abort();
  ASSERT_TRUE(reaches(reloader, 1));
  releases.start_canary({{"workers", "9"}});
  ASSERT_TRUE(reaches(reloader, 9));
  wipe_cluster();
  ASSERT_TRUE(rejects(1));
  EXPECT_EQ(reloader.snapshot()->value.workers, 9);
}

TEST_F(ConfigRejection, LogsKeyLineAndCauseWithoutTheValue) {
  const testing::LogCounter lines("is not usable: app/app.env: line 2: workers: <value> is not");
  ClientOptions logging = server.options();
  logging.log = lines.sink();
  (void)client.put("app/app.env", "workers=8").or_throw();
  options.bind = env_document("app.env", options.bind);
  const Reloader reloader = Reloader::open(Client::open(logging).or_throw(), options).or_throw();
  int count = 0;
  for (const std::string& secret : {std::string("secret"), std::string("se\" cret"), std::string(200, 's')}) {
    (void)client.put("app/app.env", "\nworkers='" + secret + "'").or_throw();
    ++count;
    ASSERT_TRUE(testing::eventually([&] { return lines.count() == count; }, 30s)) << secret;
  }
}

TEST_F(ConfigRejection, LogsAThrownErrorWithoutTheValue) {
  const testing::LogCounter lines("workers: <value> is not a whole number");
  ClientOptions logging = server.options();
  logging.log = lines.sink();
  options.bind = [bind = options.bind](const ConfigSet& set) -> Result<Settings> { return bind(set).or_throw(); };
  const Reloader reloader = Reloader::open(Client::open(logging).or_throw(), options).or_throw();
  store("se\" cret");
  EXPECT_TRUE(testing::eventually([&] { return lines.count() == 1; }, 30s));
}

TEST_F(ConfigRejection, AllowEmptyReturnsToTheDefaults) {
  store("8");
  options.allow_empty = true;
  const Reloader reloader = open();
  wipe_cluster();
  EXPECT_TRUE(reaches(reloader, 1));
  EXPECT_EQ(rejections, 0);
}

TEST_F(ConfigRejection, RecheckRetriesOnlyTemporaryFailures) {
  std::atomic<int> checks = 0;
  std::atomic<int> permanent_failures = 0;
  options.recheck = [&] { return ++checks > 0; };
  options.validate = [&](const Settings& settings) -> Status {
    if (checks < 2) return fail(Code::kUnavailable, "not yet");
    if (settings.workers == 8) return {};
    ++permanent_failures;
    return fail(Code::kInvalidArgument, "never");
  };
  store("8");
  const Reloader reloader = open();
  ASSERT_TRUE(rejects(1));
  store("9");
  ASSERT_TRUE(rejects(2));
  const int before = checks;
  ASSERT_TRUE(testing::eventually([&] { return checks >= before + 2; }, 30s));
  EXPECT_EQ(permanent_failures, 1);
  EXPECT_EQ(rejections, 2);
}

}  // namespace
}  // namespace conclave::rejection_test
