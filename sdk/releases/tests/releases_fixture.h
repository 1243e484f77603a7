// A server and a prefix for the tests of config releases.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "conclave/config_releases.h"
#include "config/release_layout.h"
#include "support/test_server.h"

namespace conclave::testing {

// The tests of a file share one server, and each has a prefix of its own.
class ReleasesFixture : public ::testing::Test {
 protected:
  static TestServer& server() {
    static TestServer shared;
    return shared;
  }

  Released publish(ConfigMap values, const ReleaseOptions& options = {}) const {
    return releases.publish({.set = std::move(values)}, options).or_throw();
  }
  Released start_canary(ConfigMap values, CanarySelector selector = {.percent = 100}) const {
    return publish(std::move(values), {.canary = std::move(selector)});
  }
  void put(const std::string& name, const std::string& value) const {
    (void)client.put(prefix + name, value).or_throw();
  }
  void del(const std::string& name) const { (void)client.del(prefix + name).or_throw(); }
  Revision revision() const { return client.range({.key = prefix}).or_throw().revision; }
  void compact() const { (void)client.compact(client.put("unrelated", "").or_throw().revision).or_throw(); }
  ReleaseStatus status() const { return releases.status().or_throw(); }
  ConfigMap live() const { return ConfigPublisher(client, {.prefix = prefix}).read().or_throw().values(); }

  // "3 live, 2 aborted, 1 superseded"
  std::string history() const {
    std::string text;
    for (const Release& release : releases.history().or_throw()) {
      text.append(text.empty() ? "" : ", ").append(std::to_string(release.number)).append(" ");
      text.append(to_string(release.state));
    }
    return text;
  }

  // Requires that `step` fails with this code and message, and writes nothing.
  template <class Step>
  void expect_refusal(Code code, const std::string& message, Step step) const {
    SCOPED_TRACE(message);
    const Revision before = revision();
    const auto result = step();
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().code, code) << result.error().message;
    EXPECT_NE(result.error().outcome, Outcome::kMayHaveHappened);
    EXPECT_THAT(result.error().message, ::testing::HasSubstr(message));
    EXPECT_EQ(revision(), before);
  }

  // Runs `action` once, right after the first transaction, which is the read that a step is based on.
  ConfigReleases interrupted_by(std::function<void()> action) const {
    ClientOptions options = server().options();
    options.on_call = [action = std::move(action)](const CallReport& call) mutable {
      if (call.method == "kv/txn" && action) std::exchange(action, nullptr)();
    };
    return ConfigReleases::open(Client::open(options).or_throw(), prefix).or_throw();
  }

  const Client client = server().client();
  const std::string prefix =
      std::string("config/") + ::testing::UnitTest::GetInstance()->current_test_info()->name() + "/";
  const internal::releases::Keys keys{prefix};
  const ConfigReleases releases = ConfigReleases::open(client, prefix).or_throw();
};

}  // namespace conclave::testing
