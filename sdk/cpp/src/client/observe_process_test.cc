// What a program sees of its client: reports of calls, metrics, the state of the connection, the log.
#include <gtest/gtest.h>
#include <spdlog/sinks/sink.h>

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "client/core.h"
#include "conclave/client.h"
#include "conclave/mutex.h"
#include "conclave/session.h"
#include "conclave/spdlog.h"
#include "support/test_server.h"
#include "support/test_timeout.h"
#include "support/test_wait.h"

namespace conclave::observe_test {
namespace {

using namespace std::chrono_literals;
using internal::Access;
using testing::eventually;
using testing::TestServer;

TEST(Observe, DoesNotReportTheReleaseOfStoredResults) {
  TestServer server;
  std::vector<std::string> methods;
  auto options = server.options();
  options.on_call = [&](const CallReport& report) { methods.emplace_back(report.method); };
  {
    const Client client = Client::open(options).or_throw();
    (void)client.del("k", {.prev_kv = true}).or_throw();
  }
  EXPECT_EQ(methods, std::vector<std::string>{"kv/deleterange"});
}

TEST(Observe, ReportsEachCallInTheThreadThatMadeIt) {
  TestServer server;
  struct Seen {
    CallReport report;
    std::thread::id thread;
  };
  std::mutex mutex;
  std::vector<Seen> seen;
  std::function<void()> inside;
  auto options = server.options();
  options.on_call = [&](const CallReport& report) {
    if (inside) inside();
    std::scoped_lock lock(mutex);
    seen.push_back({report, std::this_thread::get_id()});
  };
  const Client client = Client::open(options).or_throw();
  inside = [&] { (void)client.get("other"); };  // not told: there would be no end
  (void)client.put("k", "v").or_throw();
  EXPECT_FALSE(client.get("k", {.revision = Revision{1000}}));
  inside = nullptr;
  ASSERT_EQ(seen.size(), 2u);
  EXPECT_EQ(seen[0].report.method, "kv/put");
  EXPECT_EQ(seen[0].report.endpoint, server.endpoint());
  EXPECT_EQ(seen[0].report.attempts, 1);
  EXPECT_FALSE(seen[0].report.error.has_value());
  EXPECT_GT(seen[0].report.duration, 0ns);
  EXPECT_EQ(seen[0].thread, std::this_thread::get_id());
  ASSERT_TRUE(seen[1].report.error.has_value());
  EXPECT_EQ(seen[1].report.error->code, Code::kOutOfRange);
  EXPECT_EQ(seen[1].report.error->outcome, Outcome::kNeverWorks);

  auto session = Session::open(client, {.ttl = 1s}).or_throw();
  EXPECT_TRUE(eventually([&] {
    std::scoped_lock lock(mutex);
    return seen.back().report.method == "lease/keepalive" && seen.back().thread != std::this_thread::get_id();
  }));
}

TEST(Observe, NamesTheKeyOrRecipeOfEachCall) {
  TestServer server;
  std::vector<std::string> keys;
  auto options = server.options();
  options.key_prefix = "app/";
  options.on_call = [&, caller = std::this_thread::get_id()](const CallReport& report) {
    if (std::this_thread::get_id() == caller && report.method.starts_with("kv/")) keys.push_back(report.key);
  };
  const Client client = Client::open(options).or_throw();
  (void)client.put("put", "").or_throw();
  (void)client.range({.key = "range/", .prefix = true}).or_throw();
  (void)client.del("del").or_throw();
  (void)client.commit(Txn().when(compare::exists("compared")).then(op::del("used"))).or_throw();
  (void)client.commit(Txn().then(op::txn(Txn().then(op::put("nested", ""))))).or_throw();
  const Session session = Session::open(client, {.ttl = 60s}).or_throw();
  const Lock lock = Mutex(session, "locks/a").lock().or_throw();
  (void)lock.commit(Txn().then(op::put("fenced", ""))).or_throw();
  EXPECT_EQ(keys, (std::vector<std::string>{"put", "range/", "del", "compared", "nested", lock.key(), lock.key()}));
}

TEST(Observe, CountsCallsForPrometheus) {
  TestServer server;
  const Client client = server.client();
  for (int i = 0; i < 3; ++i) (void)client.put("k", "v").or_throw();
  (void)client.put("k", "v", {.lease = LeaseId{12345}});
  const std::string text = client.metrics();
  for (const std::string line : {
           "# TYPE conclave_client_calls_total counter\n",
           "conclave_client_calls_total{method=\"kv/put\",code=\"ok\"} 3\n",
           "conclave_client_calls_total{method=\"kv/put\",code=\"not found\"} 1\n",
           "conclave_client_attempts_total{method=\"kv/put\"} 4\n",
           "conclave_client_call_duration_seconds_bucket{method=\"kv/put\",le=\"+Inf\"} 4\n",
           "conclave_client_call_duration_seconds_count{method=\"kv/put\"} 4\n",
           "conclave_client_state{state=\"connected\"} 1\n",
           "conclave_client_state{state=\"closed\"} 0\n",
       })
    EXPECT_NE(text.find(line), std::string::npos) << line << "is not in\n" << text;
  EXPECT_NE(text.find("conclave_client_member_failed{endpoint=\"" + server.endpoint() + "\"} 0\n"), std::string::npos);
}

TEST(Observe, ReadingTheStateConnectsAnUnusedClient) {
  TestServer server;
  const Client client = server.client();
  EXPECT_TRUE(eventually([&] { return client.state() == ConnectionState::kConnected; }));
  const Client scraped = server.client();
  EXPECT_TRUE(eventually([&] { return scraped.metrics().contains("state{state=\"connected\"} 1"); }));
  server.kill();
  const Client early = server.client();
  EXPECT_EQ(early.state(), ConnectionState::kConnecting);
  ASSERT_TRUE(eventually([&] { return Access::core(early).endpoints().failing() != 0; }));
  server.start();
  EXPECT_TRUE(eventually([&] { return early.state() == ConnectionState::kConnected; }));
}

TEST(Observe, TellsTheStateOfTheConnection) {
  TestServer server;
  std::mutex mutex;
  std::vector<ConnectionState> states;
  auto options = server.options();
  options.endpoints.push_back("http://127.0.0.1:" + std::to_string(testing::reserve_port()));
  options.on_state = [&](ConnectionState state, const std::string&) {
    std::scoped_lock lock(mutex);
    states.push_back(state);
  };
  Client client = Client::open(options).or_throw();
  Access::core(client).tuning().member_check = 100ms;
  const auto told = [&](ConnectionState state) {
    return eventually([&] {
      std::scoped_lock lock(mutex);
      return !states.empty() && states.back() == state && client.state() == state;
    });
  };
  EXPECT_TRUE(told(ConnectionState::kDegraded));  // without any call
  server.kill();
  EXPECT_FALSE(testing::put_until_refused(client));
  EXPECT_TRUE(told(ConnectionState::kConnecting));
  auto view = Access::core(client).connection().serving_from_cache();
  EXPECT_TRUE(told(ConnectionState::kServingFromCache));
  server.start();
  EXPECT_TRUE(told(ConnectionState::kDegraded));  // without any call
  view = nullptr;
  ASSERT_TRUE(client.close());
  EXPECT_TRUE(told(ConnectionState::kClosed));
}

class Lines : public spdlog::sinks::sink {
 public:
  void log(const spdlog::details::log_msg& line) override {
    std::scoped_lock lock(mutex_);
    text_ += std::string(spdlog::level::to_string_view(line.level).data()) + ' ';
    text_.append(line.payload.data(), line.payload.size());
  }
  void flush() override {}
  void set_pattern(const std::string&) override {}
  void set_formatter(std::unique_ptr<spdlog::formatter>) override {}
  std::string text() {
    std::scoped_lock lock(mutex_);
    return text_;
  }

 private:
  std::mutex mutex_;
  std::string text_;
};

TEST(Observe, LogsWithSpdlog) {
  const auto lines = std::make_shared<Lines>();
  const Client client = Client::open({.endpoints = {"http://127.0.0.1:1"},
                                      .log = log_to(std::make_shared<spdlog::logger>("test", lines))})
                            .or_throw();
  Access::core(client).log(LogLevel::kWarning, "text {}");
  EXPECT_TRUE(eventually([&] { return lines->text() == "warning conclave: text {}"; }));
}

}  // namespace
}  // namespace conclave::observe_test
