// The fixtures of the tests that run a ConfigReloader with layers against a server.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "conclave/config.h"
#include "conclave/config_releases.h"
#include "conclave/yaml.h"
#include "runtime/guarded.h"
#include "support/test_files.h"
#include "support/test_secrets.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::layers_process_test {

using namespace std::chrono_literals;
using testing::soon;
using testing::text_of_file;

inline constexpr const char* kSecret = "marked-s3cret-91c4";

struct Settings {
  int shared = 0;
  int own = 0;
  std::string password = {};
  bool operator==(const Settings&) const = default;
};
using Reloader = ConfigReloader<Settings>;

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
  const testing::TemporaryDirectory directory;
  const std::string cache = directory("cache");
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

}  // namespace conclave::layers_process_test
