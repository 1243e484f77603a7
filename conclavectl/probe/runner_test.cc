// Every connection goes to a loopback socket of the test, and no name reaches the system's resolver.
#include "probe/runner.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netdb.h>
#include <poll.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <future>
#include <thread>

namespace probe {
namespace {

using namespace std::chrono_literals;
using conclave::Health;
using Contact = Outcome::Contact;
using Kind = Outcome::Kind;
using Resolved = serve::Resolver::Result;

class RunnerTest : public testing::Test {
 protected:
  void SetUp() override {
    sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
    socklen_t size = sizeof address;
    ASSERT_EQ(::bind(listener_, reinterpret_cast<sockaddr*>(&address), size), 0);
    ASSERT_EQ(::listen(listener_, 128), 0);
    ASSERT_EQ(::getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    authority_ = "://127.0.0.9:" + std::to_string(ntohs(address.sin_port));  // only the port may count
  }
  void TearDown() override { ::close(listener_); }

  Target target(const std::string& scheme, std::chrono::milliseconds timeout = 60s) const {
    return {scheme + authority_, timeout};
  }

  static std::future<Outcome> start(Runner& runner, const Target& target, const std::string& host = "127.0.0.1",
                                    std::vector<std::string> last_known = {}) {
    const auto result = std::make_shared<std::promise<Outcome>>();
    auto future = result->get_future();
    runner.start(
        host, target, [result](Outcome outcome) { result->set_value(std::move(outcome)); }, std::move(last_known));
    return future;
  }

  bool has_connection(int wait_ms = 0) const {
    pollfd waiting{listener_, POLLIN, 0};
    return ::poll(&waiting, 1, wait_ms) == 1;
  }

  // Returns the request once the probe has closed its connection.
  std::string respond(const std::string& response) const {
    if (!has_connection(60000)) return "no connection";
    const int connection = ::accept(listener_, nullptr, nullptr);
    std::string request;
    for (char byte = 0; ::read(connection, &byte, 1) == 1;) {
      request += byte;
      if (request.ends_with("\r\n\r\n")) ::send(connection, response.data(), response.size(), MSG_NOSIGNAL);
    }
    ::close(connection);
    return request;
  }

  Health health_for(const std::string& response) {
    auto future = start(runner_, target("http"));
    respond(response);
    const Outcome outcome = future.get();
    EXPECT_EQ(outcome.kind, Kind::kProbed);
    return outcome.health;
  }

  const int listener_ = ::socket(AF_INET, SOCK_STREAM, 0);
  std::string authority_;
  const Networks loopback_ = Networks::parse("127.0.0.0/8,::1/128").or_throw();
  Runner runner_{loopback_};
};

TEST_F(RunnerTest, ConnectsOnlyToAllowedAddresses) {
  Runner runner(Networks::parse("127.0.0.2/32").or_throw(), [](const std::string& host) {
    if (host == "missing.test") return Resolved{.error = EAI_NONAME};
    return Resolved{{"127.0.0.1", host == "mixed.test" ? "127.0.0.2" : "::ffff:127.0.0.1"}};
  });
  for (const char* host : {"127.0.0.1", "0x7f.1", "::ffff:7f00:1", "localhost", "outside.test", "missing.test"})
    EXPECT_EQ(start(runner, target("tcp"), host).get().kind, Kind::kNoAddress) << host;
  EXPECT_EQ(start(runner, target("tcp"), "mixed.test").get().kind, Kind::kProbed);
  EXPECT_FALSE(has_connection());
}

TEST_F(RunnerTest, ResolvesOncePerProbeAndTriesEachAddress) {
  std::atomic<int> lookups = 0;
  Runner runner(loopback_, [&](const std::string&) {
    return Resolved{{"::1", "127.0.0.2", ++lookups == 1 ? "127.0.0.1" : "127.0.0.3"}};
  });
  EXPECT_EQ(start(runner, target("tcp"), "web.test").get().health, Health::passing());
  EXPECT_EQ(respond(""), "");
  const Outcome moved = start(runner, target("tcp"), "web.test").get();
  EXPECT_EQ(moved.kind, Kind::kProbed);
  EXPECT_NE(moved.health, Health::passing());
  EXPECT_EQ(lookups, 2);
}

TEST_F(RunnerTest, ConcurrentProbesOfOneUrlKeepTheirOwnAddresses) {
  std::vector<std::future<Outcome>> outcomes(100);
  for (std::size_t i = 0; i < outcomes.size(); ++i)
    outcomes[i] = start(runner_, target("tcp"), i % 2 == 0 ? "127.0.0.1" : "127.0.0.2");
  for (std::size_t i = 0; i < outcomes.size(); ++i)
    EXPECT_EQ(outcomes[i].get().health == Health::passing(), i % 2 == 0);
}

TEST_F(RunnerTest, SendsTheMethodAndHeaders) {
  auto outcome = start(runner_, {"http" + authority_ + "/a?b", 60s, "HEAD", {{"Host", {"web"}}, {"X", {"1", ""}}}});
  const std::string request = respond("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n");
  EXPECT_THAT(request, testing::StartsWith("HEAD /a?b HTTP/1.1\r\nHost: web\r\n"));
  EXPECT_THAT(request, testing::HasSubstr("\r\nX: 1\r\nX:\r\n"));
  EXPECT_EQ(outcome.get().health, Health::passing());
}

TEST_F(RunnerTest, ReadsOnlyABoundedResponse) {
  EXPECT_EQ(health_for("HTTP/1.1 500 Secret\r\n\r\n" + std::string(2 << 20, 'a')), Health::critical("HTTP status 500"));
  std::string response = "HTTP/1.1 200 OK\r\n";
  EXPECT_NE(health_for(response + "A: " + std::string(200000, 'a')), Health::passing());
  for (int i = 0; i < 3000; ++i) response += "A: b\r\n";
  EXPECT_EQ(health_for(response), Health::critical("the response headers are too large"));
}

TEST_F(RunnerTest, TheStatusDecidesIfTheBodyNeverEnds) {
  auto outcome = start(runner_, target("http", 3s));
  respond("HTTP/1.1 200 OK\r\n\r\nthe first part");
  EXPECT_EQ(outcome.get().health, Health::passing());
}

TEST_F(RunnerTest, FollowsFiveRedirects) {
  const std::string moved = "HTTP/1.1 308 Moved\r\nlocation:  next/ \r\nContent-Length: 0\r\n\r\n";
  for (const std::string& last : {moved, std::string("HTTP/1.1 204 No Content\r\n\r\n")}) {
    auto outcome = start(runner_, target("http"));
    for (int i = 0; i < 5; ++i) respond(moved);
    EXPECT_THAT(respond(last), testing::StartsWith("GET /next/next/next/next/next/ HTTP/1.1\r\n"));
    EXPECT_EQ(outcome.get().health.reason, last == moved ? "HTTP status 308 after too many redirects" : "");
    EXPECT_FALSE(has_connection());
  }
  EXPECT_EQ(health_for("HTTP/1.1 302 Found\r\nContent-Length: 0\r\n\r\n"), Health::critical("HTTP status 302"));
}

TEST_F(RunnerTest, ReportsHowFarItGot) {
  auto responding = start(runner_, target("http"));
  respond("HTTP/1.1 503 Unavailable\r\nContent-Length: 0\r\n\r\n");
  EXPECT_EQ(responding.get().contact, Contact::kResponse);
  auto closed = start(runner_, target("http"));
  ASSERT_TRUE(has_connection(60000));
  ::close(::accept(listener_, nullptr, nullptr));
  EXPECT_EQ(closed.get().contact, Contact::kRefused);
  EXPECT_EQ(start(runner_, target("http"), "127.0.0.2").get().contact, Contact::kRefused);
  EXPECT_EQ(start(runner_, target("http", 2s)).get().contact, Contact::kAccepted);
}

TEST_F(RunnerTest, UsesTheLastKnownAddressWhileTheResolverFails) {
  std::promise<void> end;
  Runner runner(Networks::parse("127.0.0.1/32").or_throw(),
                [ended = end.get_future().share()](const std::string& host) {
                  if (host == "hanging.test") ended.wait();
                  if (host == "found.test") return Resolved{{"127.0.0.2", "127.0.0.1"}};
                  return Resolved{.error = host == "missing.test" ? EAI_NONAME : EAI_AGAIN};
                });
  EXPECT_EQ(start(runner, target("tcp"), "found.test").get().addresses, std::vector<std::string>{"127.0.0.1"});
  for (const char* host : {"failing.test", "hanging.test"}) {
    EXPECT_EQ(start(runner, target("tcp", 50ms), host).get().kind, Kind::kInconclusive) << host;
    const Outcome outcome = start(runner, target("tcp", 2s), host, {"127.0.0.1"}).get();
    EXPECT_EQ(outcome.health, Health::passing()) << host;
    EXPECT_TRUE(outcome.lookup_failed && outcome.addresses.empty()) << host;
  }
  EXPECT_EQ(start(runner, target("tcp"), "failing.test", {"127.0.0.2"}).get().kind, Kind::kNoAddress);  // the guard
  EXPECT_EQ(start(runner, target("tcp"), "missing.test", {"127.0.0.1"}).get().kind, Kind::kNoAddress);
}

TEST_F(RunnerTest, ATimeoutDuringAStallIsInconclusive) {
  std::future<Outcome> stalled;
  std::promise<void> started;
  auto ready = started.get_future();
  Runner runner(loopback_);
  runner.start("127.0.0.1", {}, [&](const Outcome&) {  // so that the thread takes both probes in one batch
    stalled = start(runner, target("http", 200ms));
    runner.start("127.0.0.1", {}, [](const Outcome&) { std::this_thread::sleep_for(300ms); });
    started.set_value();
  });
  ready.wait();
  EXPECT_EQ(stalled.get().kind, Kind::kInconclusive);
}

TEST_F(RunnerTest, AResponseCountsDespiteAStall) {
  auto outcome = start(runner_, target("http", 4s));
  runner_.start("127.0.0.1", {}, [](const Outcome&) { std::this_thread::sleep_for(1100ms); });
  respond("HTTP/1.1 503 Unavailable\r\nContent-Length: 4\r\n\r\nbody");
  EXPECT_EQ(outcome.get().kind, Kind::kProbed);
}

TEST_F(RunnerTest, ABackedUpResolverIsInconclusive) {
  std::promise<void> end;
  Runner runner(loopback_, [ended = end.get_future().share()](const std::string&) {
    ended.wait();
    return Resolved{.error = EAI_AGAIN};
  });
  for (int i = 0; i < 16; ++i) start(runner, target("tcp"), "slow" + std::to_string(i));
  EXPECT_EQ(start(runner, target("tcp", 50ms), "web.test").get().kind, Kind::kInconclusive);
  EXPECT_EQ(start(runner, target("tcp")).get().health, Health::passing());
}

TEST_F(RunnerTest, DestructionDropsProbesAndClosesTheirConnections) {
  {
    Runner runner(loopback_);
    runner.start("127.0.0.1", target("http"), [](const Outcome&) { ADD_FAILURE(); });
    ASSERT_TRUE(has_connection(60000));
  }
  respond("");
}

TEST_F(RunnerTest, ALackOfDescriptorsIsInconclusive) {
  Runner runner(loopback_, [](const std::string&) { return Resolved{.error = EAI_NONAME}; });
  const auto kinds = [&] {
    return std::pair(start(runner, target("tcp")).get().kind, start(runner, target("tcp"), "web.test").get().kind);
  };
  EXPECT_EQ(kinds(), std::pair(Kind::kProbed, Kind::kNoAddress));
  rlimit limit{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &limit), 0);
  const rlimit none{3, limit.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  const auto without_descriptors = kinds();
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &limit), 0);
  EXPECT_EQ(without_descriptors, std::pair(Kind::kInconclusive, Kind::kInconclusive));
}

}  // namespace
}  // namespace probe
