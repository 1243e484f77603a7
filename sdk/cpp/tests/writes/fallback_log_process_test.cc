// The line that a client logs when it has to do without exactly-once writes.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <string>
#include <utility>
#include <vector>

#include "conclave/testing.h"
#include "faults/scripted_proxy.h"
#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::fallback_log_test {
namespace {

using namespace std::chrono_literals;
using testing::scripted::Response;
using testing::scripted::ScriptedProxy;

class FallbackLog : public ::testing::Test {
 protected:
  // Writes twice, with a new registration in between, and returns the lines about the fallback.
  std::string lines_of(const std::string& endpoint) {
    const auto log = [this](const LogLine& line) {
      if (line.text.find("exactly-once writes") == std::string::npos) return;
      lines_ += (line.level == LogLevel::kWarning ? "warning: " : "info: ") + line.text + '\n';
      logged_ = true;
    };
    logged_ = false;
    lines_.clear();
    {
      const Client client = Client::open({.endpoints = {endpoint}, .call_timeout = 60s, .log = log}).or_throw();
      EXPECT_TRUE(client.put("k", "1"));
      EXPECT_TRUE(testing::eventually([this] { return logged_.load(); }));
      testing::Clock::advance(2s);
      EXPECT_TRUE(client.put("k", "2"));
    }
    EXPECT_EQ(std::ranges::count(lines_, '\n'), 1) << lines_;
    return lines_;
  }

 private:
  std::string lines_;
  std::atomic<bool> logged_{false};
};

TEST_F(FallbackLog, IsInformationOnEtcd) {
  const testing::TestServer etcd(
      {.program = testing::server_program() == testing::built_server() ? CONCLAVE_ETCD : testing::server_program()});
  const std::string lines = lines_of(etcd.endpoint());
  EXPECT_TRUE(lines.starts_with("info: ")) << lines;
}

TEST_F(FallbackLog, IsAWarningIfConclaveLacksTheRoutes) {
  const testing::TestServer server({.program = testing::built_server()});
  testing::TestProxy proxy(server.port());
  proxy.rewrite("/v3/once/", "/v3/none/");
  const std::string lines = lines_of(proxy.endpoint());
  EXPECT_TRUE(lines.starts_with("warning: ")) << lines;
}

TEST_F(FallbackLog, IsAWarningThatQuotesTheRefusalOfAProxyOrOfTheCluster) {
  const std::string disabled = "etcdserver: exactly-once writes are not enabled";
  for (const auto& [refusal, quoted] : std::vector<std::pair<Response, std::string>>{
           {{403, "denied"}, "denied"},
           {{404, "no such backend"}, "no such backend"},
           {{400, R"({"code":9,"message":")" + disabled + R"("})"}, disabled}}) {
    const ScriptedProxy proxy([refusal = refusal](const std::string& request) {
      return request.starts_with("POST /v3/once/") ? refusal : Response{200, R"({"header":{"revision":"5"}})"};
    });
    const std::string lines = lines_of(proxy.url());
    EXPECT_TRUE(lines.starts_with("warning: ") && lines.find(quoted) != std::string::npos) << lines;
  }
}

}  // namespace
}  // namespace conclave::fallback_log_test
