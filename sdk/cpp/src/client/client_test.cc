// What a client does without any server.
#include "conclave/client.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "client/calls/attempt_failure.h"
#include "client/core.h"
#include "client/members/endpoints.h"
#include "conclave/async.h"
#include "conclave/shutdown.h"
#include "support/test_log.h"
#include "support/test_server.h"
#include "support/test_timeout.h"
#include "support/test_wait.h"

namespace conclave {
namespace {

using namespace std::chrono_literals;

void expect_refused(ClientOptions options, const std::string& culprit) {
  const auto client = Client::open(std::move(options));
  ASSERT_FALSE(client);
  EXPECT_EQ(client.error().code, Code::kInvalidArgument);
  EXPECT_EQ(client.error().outcome, Outcome::kNeverWorks);
  EXPECT_NE(client.error().message.find(culprit), std::string::npos) << client.error().message;
}

TEST(ClientOptions, NamesTheCulprit) {
  expect_refused({}, "endpoints");
  expect_refused({.endpoints = {"http://a:1", "nonsense"}}, "nonsense");
  expect_refused({.endpoints = {"http://a:1/path"}}, "/path");
  expect_refused({.endpoints = {"ftp://a:1"}}, "ftp");
  expect_refused({.endpoints = {"http://b:1", "HTTPS://a:1"}}, "mixed");  // not taken for one without TLS
  expect_refused({.endpoints = {"http://a:99999999"}}, "99999999");
  expect_refused({.endpoints = {"http://a:1", "https://b:1"}}, "https://b:1");
  expect_refused({.endpoints = {"http://a:1"}, .call_timeout = 0ms}, "call_timeout");
  expect_refused({.endpoints = {"http://a:1"}, .callback_threads = 0}, "callback_threads");
  expect_refused({.endpoints = std::vector<std::string>(65, "http://a:1")}, "at most");
  expect_refused({.endpoints = {"http://a:1"}, .tls = {.ca_file = "/ca"}}, "tls");
  expect_refused({.endpoints = {"https://a:1"}, .tls = {.ca_file = "/nowhere/ca"}}, "/nowhere/ca");
  expect_refused({.endpoints = {"https://a:1"}, .tls = {.cert_file = "/cert"}}, "key_file");
  expect_refused({.endpoints = {"https://a:1"}, .tls = {.ca_file = "/proc/self/status"}}, "certificate");
  expect_refused({.endpoints = {"http://a:1"}, .user = "root"}, "password");
  expect_refused({.endpoints = {"http://a:1"}, .password = "secret"}, "user");
  expect_refused({.endpoints = {"http://a:1"}, .user = "root", .password_file = "/nowhere/pw"}, "/nowhere/pw");
  expect_refused({.endpoints = {"http://a:1"}, .user = "root", .password_file = "/dev/zero"}, "exceeds the limit");
  EXPECT_TRUE(Client::open({.endpoints = {"http://[::1]:2379", "http://example"}}));
}

TEST(ClientOptions, ComeFromTheEnvironment) {
  ::setenv("CONCLAVE_ENDPOINTS", "http://a:1,http://b:2", 1);
  ::setenv("CONCLAVE_KEY_PREFIX", "t/", 1);
  const auto options = ClientOptions::from_environment().or_throw();
  EXPECT_EQ(options.endpoints, (std::vector<std::string>{"http://a:1", "http://b:2"}));
  EXPECT_EQ(options.key_prefix, "t/");
  constexpr const char* kOthers[] = {"CONCLAVE_USER", "CONCLAVE_PASSWORD_FILE", "CONCLAVE_CA_FILE",
                                     "CONCLAVE_SDK_CERT_FILE", "CONCLAVE_SDK_KEY_FILE"};
  for (const char* name : kOthers) ::setenv(name, name, 1);
  const auto secure = ClientOptions::from_environment().or_throw();
  EXPECT_EQ(secure.user, "CONCLAVE_USER");
  EXPECT_EQ(secure.password_file, "CONCLAVE_PASSWORD_FILE");
  EXPECT_EQ(secure.tls, (TlsOptions{.ca_file = "CONCLAVE_CA_FILE",
                                    .cert_file = "CONCLAVE_SDK_CERT_FILE",
                                    .key_file = "CONCLAVE_SDK_KEY_FILE"}));
  for (const char* name : kOthers) ::unsetenv(name);
  ::unsetenv("CONCLAVE_ENDPOINTS");
  ::unsetenv("CONCLAVE_KEY_PREFIX");
  EXPECT_EQ(ClientOptions::from_environment().or_throw().endpoints, std::vector<std::string>{"http://127.0.0.1:2379"});
}

TEST(ClientOptions, IgnoreTheCertificateOfAServer) {
  for (const char* name : {"CONCLAVE_CERT_FILE", "CONCLAVE_KEY_FILE"}) ::setenv(name, "server.pem", 1);
  EXPECT_EQ(ClientOptions::from_environment().or_throw().tls, TlsOptions{});
  expect_refused({.endpoints = {"a:1"}, .user = "root", .password = "secret"}, "CONCLAVE_SDK_CERT_FILE");
  EXPECT_TRUE(Client::open({.endpoints = {"http://a:1"}}));
  EXPECT_TRUE(Client::open({.endpoints = {"a:1", "https://b:1"}}));
  for (const char* name : {"CONCLAVE_CERT_FILE", "CONCLAVE_KEY_FILE"}) ::unsetenv(name);
}

TEST(ClientOptions, EnvironmentMayContainWhiteSpace) {
  ::setenv("CONCLAVE_ENDPOINTS", "http://a:2379, b:2379,\r\n", 1);
  EXPECT_EQ(ClientOptions::from_environment().or_throw().endpoints,
            (std::vector<std::string>{"http://a:2379", "b:2379"}));
  ::setenv("CONCLAVE_ENDPOINTS", " , ", 1);  // a list of unset variables must not select the local default
  expect_refused(ClientOptions::from_environment().or_throw(), "at least one");
  ::unsetenv("CONCLAVE_ENDPOINTS");
}

TEST(ClientOptions, FollowMembersComesFromTheEnvironment) {
  EXPECT_FALSE(ClientOptions::from_environment().or_throw().follow_members);
  for (const auto& [text, value] : {std::pair{"1", true}, {"True\n", true}, {"off", false}, {"", false}}) {
    ::setenv("CONCLAVE_FOLLOW_MEMBERS", text, 1);
    EXPECT_EQ(ClientOptions::from_environment().or_throw().follow_members, value) << text;
  }
  ::setenv("CONCLAVE_FOLLOW_MEMBERS", "ture", 1);
  EXPECT_EQ(ClientOptions::from_environment().error().message,
            "CONCLAVE_FOLLOW_MEMBERS: 'ture' is neither true nor false");
  ::unsetenv("CONCLAVE_FOLLOW_MEMBERS");
}

TEST(Client, FailsUnavailableWhenNobodyAnswersInTime) {
  const Client client = Client::open({.endpoints = {"http://127.0.0.1:1", "http://127.0.0.1:2"}}).or_throw();
  EXPECT_EQ(client.state(), ConnectionState::kConnecting);
  const auto put = testing::put_until_refused(client);
  ASSERT_FALSE(put);
  EXPECT_EQ(put.error().code, Code::kUnavailable);
  EXPECT_EQ(put.error().outcome, Outcome::kNothingHappened);
}

// Takes connections and a request on each, and hangs up.
class HangsUp {
 public:
  HangsUp() : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address = testing::loopback(0);
    socklen_t size = sizeof(address);
    EXPECT_EQ(::bind(socket_, reinterpret_cast<sockaddr*>(&address), size), 0);
    EXPECT_EQ(::listen(socket_, 64), 0);
    EXPECT_EQ(::getsockname(socket_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    url_ = "http://127.0.0.1:" + std::to_string(ntohs(address.sin_port));
    thread_ = std::thread([this] {
      for (int peer = ::accept(socket_, nullptr, nullptr); peer >= 0; peer = ::accept(socket_, nullptr, nullptr)) {
        char request[4096];
        (void)::recv(peer, request, sizeof(request), 0);
        ::close(peer);
      }
    });
  }
  ~HangsUp() {
    ::shutdown(socket_, SHUT_RDWR);
    thread_.join();
    ::close(socket_);
  }
  const std::string& url() const { return url_; }

 private:
  int socket_;
  std::string url_;
  std::thread thread_;
};

TEST(Client, StopsRepeatingWhenTheBudgetOfRetriesIsSpent) {
  const HangsUp server;
  const Client client = Client::open({.endpoints = {server.url()}}).or_throw();
  std::vector<std::future<Result<std::optional<KeyValue>>>> gets(5);
  for (auto& get : gets) get = get_async(client, "k", {.call = {.timeout = 30s}});
  for (auto& get : gets) EXPECT_NE(get.get().error().message.find("too many retries"), std::string::npos);
}

TEST(Endpoints, KnowAReplacedClusterFromAStrayMember) {
  internal::Endpoints endpoints({"http://a:1", "http://b:1", "http://c:1"});
  EXPECT_TRUE(endpoints.belongs(0, 7, internal::kNever));
  EXPECT_TRUE(endpoints.belongs(1, 7, internal::kNever));
  EXPECT_FALSE(endpoints.belongs(2, 9, internal::kNever));  // a stray member
  EXPECT_EQ(endpoints.generation(), 0u);
  EXPECT_TRUE(endpoints.belongs(0, 7, internal::kNever));
  endpoints.bad(0, "down");  // the others go away ...
  endpoints.bad(1, "down");
  EXPECT_TRUE(endpoints.belongs(2, 9, internal::kNever));  // ... and all that answer share the new id
  EXPECT_EQ(endpoints.generation(), 1u);
  EXPECT_FALSE(endpoints.belongs(0, 7, internal::kNever));
}

TEST(Endpoints, IgnoreADelayedResponseOfTheReplacedCluster) {
  internal::Endpoints endpoints({"http://a:1"});
  const internal::TimePoint before = internal::BootClock::now();
  ASSERT_TRUE(endpoints.belongs(0, 7, before));
  ASSERT_TRUE(endpoints.belongs(0, 9, before));
  EXPECT_FALSE(endpoints.belongs(0, 7, before));
  EXPECT_TRUE(endpoints.belongs(0, 9, before));
  EXPECT_EQ(endpoints.generation(), 1u);
  EXPECT_TRUE(endpoints.belongs(0, 7, internal::kNever));  // the operator has gone back to it
  EXPECT_EQ(endpoints.generation(), 2u);
}

TEST(Endpoints, LeaveAFailedMemberAloneAndComeBack) {
  internal::Endpoints endpoints({"http://a:1", "http://b:1"});
  const auto first = endpoints.choose(0);
  endpoints.good(first);
  EXPECT_TRUE(endpoints.connected());
  endpoints.bad(first, "down");
  EXPECT_EQ(endpoints.choose(0), 1 - first);
  EXPECT_EQ(endpoints.choose(std::uint64_t{1} << (1 - first)), first);  // if need be
  endpoints.bad(1 - first, "down");
  EXPECT_FALSE(endpoints.connected());
}

TEST(Endpoints, TheClientsOfAFailedMemberSpreadOverTheHealthyOnes) {
  std::uint64_t chosen = 0;
  for (int client = 0; client < 64; ++client) {
    internal::Endpoints endpoints({"http://a:1", "http://b:1", "http://c:1", "http://d:1"});
    std::string logged;
    endpoints.set_logger([&](LogLevel, std::string line) { logged = std::move(line); });
    endpoints.good(0);
    endpoints.bad(2, "down");
    endpoints.bad(0, "down");
    const auto next = endpoints.choose(0);
    EXPECT_EQ(logged, "member http://a:1 failed: down; failing over to " + endpoints.url(next));
    chosen |= internal::endpoint_bit(next);
  }
  EXPECT_EQ(chosen, 0b1010U);
}

TEST(Endpoints, AnEarlierErrorDoesNotReplaceAConnectTimeout) {
  const Client client = Client::open({.endpoints = {"http://a:1"}}).or_throw();
  internal::Core& core = internal::Access::core(client);
  EXPECT_EQ(internal::connect_timeout(core, 0).message, "timed out connecting");
  core.endpoints().set_last_error(0, {.message = "refused"});
  EXPECT_EQ(internal::connect_timeout(core, 0).message, "timed out connecting; last error: refused");
}

TEST(Endpoints, UseOnlyActiveOnesAndKeepAtLeastOne) {
  internal::Endpoints endpoints({"http://a:1"});
  ASSERT_TRUE(endpoints.belongs(0, 7, internal::kNever));
  ASSERT_EQ(endpoints.find_or_add("http://b:1", 0), 1u);
  EXPECT_EQ(endpoints.find_or_add("http://a:1", 0), 0u);
  endpoints.bad(0, "down");
  EXPECT_EQ(endpoints.choose(1), 0u);
  EXPECT_FALSE(endpoints.belongs(1, 9, internal::kNever));  // an inactive endpoint cannot replace the cluster
  endpoints.good(1);
  EXPECT_FALSE(endpoints.connected());
  endpoints.set_active(internal::endpoint_bit(1));
  endpoints.set_active(0);
  EXPECT_EQ(endpoints.url(endpoints.choose(0)), "http://b:1");
  EXPECT_EQ(endpoints.failing(), 0u);
}

TEST(Endpoints, ReuseInactiveIndexesWhenFull) {
  internal::Endpoints endpoints({"http://a:1"});
  for (int port = 1; port <= 200; ++port) {
    const std::string url = "http://b:" + std::to_string(port);
    const std::size_t index = endpoints.find_or_add(url, 0).value_or(0);
    EXPECT_LT(index, internal::kEndpointsMax);
    EXPECT_EQ(endpoints.url(index), url);
  }
  EXPECT_EQ(endpoints.url(0), "http://a:1");
  EXPECT_FALSE(endpoints.find_or_add("http://c:1", ~std::uint64_t{0}));
}

TEST(OutageLog, LimitsTheLinesOfAFlappingMemberAndLogsALastingOutage) {
  internal::OutageLog log;
  const internal::TimePoint start{1h};
  EXPECT_EQ(log.failed(start), "");
  EXPECT_FALSE(log.failed(start + 1s));
  EXPECT_EQ(log.recovered(start + 2s), 2s);
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(log.failed(start + 3s));
    EXPECT_FALSE(log.recovered(start + 3s));
  }
  EXPECT_FALSE(log.failed(start + 6s));
  EXPECT_EQ(log.failed(start + 11s), " (earlier failures not logged: 3)");
  EXPECT_FALSE(log.failed(start + 60s));
  EXPECT_EQ(log.recovered(start + 66s), 60s);
}

TEST(ShutdownSignal, TurnsASignalIntoAStopToken) {
  ShutdownSignal shutdown;
  EXPECT_FALSE(shutdown.token().stop_requested());
  ::kill(::getpid(), SIGTERM);
  shutdown.wait();
  EXPECT_EQ(shutdown.signal(), SIGTERM);
  const auto until = std::chrono::steady_clock::now() + 5s;
  while (!shutdown.token().stop_requested() && std::chrono::steady_clock::now() < until) std::this_thread::yield();
  EXPECT_TRUE(shutdown.token().stop_requested());
}

}  // namespace
}  // namespace conclave
