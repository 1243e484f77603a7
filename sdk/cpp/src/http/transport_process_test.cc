// Behaviour that both transports must have inside a real service.
#include <arpa/inet.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "conclave/client.h"
#include "http/dialer.h"
#include "http/exchange.h"
#include "runtime/clock.h"
#include "runtime/platform.h"
#include "support/test_files.h"
#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::transport_test {
namespace {

using namespace std::chrono_literals;
using testing::TestProxy;
using testing::TestServer;

TEST(Transport, BusyThreadsReuseTheirConnections) {
  constexpr int kThreads = 64;
  const TestServer server;
  const TestProxy proxy(server.port());
  const Client client = Client::open({.endpoints = {proxy.endpoint()}, .call_timeout = 60s}).or_throw();
  std::atomic<int> succeeded = 0;
  // Each round ends with all connections idle.
  for (int round = 0; round < 6; ++round) {
    std::vector<std::jthread> threads;
    threads.reserve(kThreads);
    for (int i = 0; i < kThreads; ++i) {
      threads.emplace_back([&] {
        for (int call = 0; call < 4; ++call) succeeded += client.put("k", "v") ? 1 : 0;
      });
    }
  }
  EXPECT_EQ(succeeded, 6 * 4 * kThreads);
  // cpprestsdk reports a response before it pools the socket, so the next request may open another one beside it.
  const int per_thread = std::string_view(CONCLAVE_TRANSPORT) == "beast" ? 1 : 3;
  EXPECT_LE(proxy.connections(), per_thread * kThreads + 8);  // health probes may need a few more
}

TEST(Transport, LeavesTheApplicationsSocketsAlone) {
  const TestServer server;
  const int own = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address = testing::loopback(server.port());
  ASSERT_EQ(::connect(own, reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
  EXPECT_TRUE(server.client().put("k", "v"));
  EXPECT_EQ(::fcntl(own, F_GETFD), 0);
  ::close(own);
}

// The system, on a machine that sleeps for an hour whenever the calling thread reads the clock.
class SleepingMachine final : public internal::Platform {
 public:
  internal::TimePoint now() override {
    internal::clock_moved += std::chrono::nanoseconds(1h).count();
    return system_.now();
  }
  std::chrono::system_clock::time_point wall_time() override { return system_.wall_time(); }
  std::uint64_t random() override { return system_.random(); }
  std::string host_name() override { return system_.host_name(); }
  std::int64_t process_id() override { return system_.process_id(); }
  std::unique_ptr<internal::Loop> start_loop(const char* name) override { return system_.start_loop(name); }
  std::unique_ptr<internal::Executor> start_pool(const std::string& name, int threads) override {
    return system_.start_pool(name, threads);
  }
  std::unique_ptr<internal::Firing> start_firing() override { return system_.start_firing(); }
  void wait(std::condition_variable& wake, std::unique_lock<std::mutex>& lock) override { system_.wait(wake, lock); }

 private:
  internal::Platform& system_ = internal::platform();
};

// A client does not probe its members while the transport reports a backlog.
TEST(Transport, SuspensionWhileConnectingLeavesNoLastingBacklog) {
  const TestServer server;
  const auto transport = internal::system_transport();
  const auto member = transport->member(server.endpoint(), {});
  const auto status = std::make_shared<std::atomic<int>>(0);
  std::shared_ptr<internal::Exchange> exchange;
  {
    SleepingMachine machine;
    const internal::ScopedPlatform scope(machine);
    exchange = member->get("/version", [status](const internal::HttpReply& reply) { *status = reply.status; });
  }
  EXPECT_TRUE(testing::eventually([&] { return *status == 200; }));
  internal::move_clock(internal::kBacklogWaitMax);
  EXPECT_TRUE(testing::eventually([&] { return !transport->backlogged(); }));
}

// A member's pool, with connections whose fate the test decides.
class Pool : public ::testing::Test {
 protected:
  struct Connection final : internal::HttpConnection {
    void carry(std::shared_ptr<internal::HttpExchange> next) override {
      if (!open) return next->on_stale();
      exchange = std::move(next);
    }
    void finish() override {}
    bool known_open() override { return open; }
    void close() override {}
    void end(int status, const char* failure = "") {
      std::exchange(exchange, nullptr)->on_end(status, failure, status == 200);
    }

    bool open = true;
    std::shared_ptr<internal::HttpExchange> exchange;
  };
  struct Dialer final : internal::Dialer {
    explicit Dialer(Pool& test) : pool(test) {}
    std::shared_ptr<internal::HttpConnection> dial() override {
      return pool.dialed_.emplace_back(std::make_shared<Connection>());
    }
    Pool& pool;
  };

  // Connections 0 and 1 are pooled, and 1 is used first.
  void SetUp() override {
    for (int i = 0; i < 2; ++i) member_->get("/", [](const auto&) {});
    for (const auto& connection : dialed_) connection->end(200);
  }

  // Makes a call, and returns the number of the connection that carried it.
  std::size_t call(int status = 200, const char* failure = "") {
    member_->get("/", [](const auto&) {});
    std::size_t number = 0;
    while (!dialed_.at(number)->exchange) ++number;
    dialed_[number]->end(status, failure);
    return number;
  }

  void refuse_stream() {
    member_->stream(
        {}, [](std::string_view) {}, [](const auto&) {});
    dialed_.back()->end(0, "refused");
  }

  std::vector<std::shared_ptr<Connection>> dialed_;
  const std::shared_ptr<internal::Member> member_ = internal::make_member(
      "http://127.0.0.1:1", {}, [this](const internal::Target&) { return std::make_unique<Dialer>(*this); });
};

TEST_F(Pool, SurvivesTheRefusalOfANewConnection) {
  refuse_stream();
  member_->forget_idle();
  EXPECT_EQ(call(), 1U);
  internal::move_clock(1s);
  member_->forget_idle();  // for another reason
  EXPECT_EQ(call(), 3U);
}

TEST_F(Pool, SurvivesTheEvictionOfOneConnection) {
  dialed_[1]->open = false;
  EXPECT_EQ(call(), 0U);
}

TEST_F(Pool, SurvivesAClosingNotice) {
  EXPECT_EQ(call(408), 1U);
  member_->forget_idle();
  EXPECT_EQ(call(), 0U);
}

TEST_F(Pool, IsDroppedAfterAPooledConnectionHasFailed) {
  refuse_stream();
  EXPECT_EQ(call(0, "reset"), 1U);
  member_->forget_idle();
  EXPECT_EQ(call(), 3U);
}

TEST_F(Pool, IsDroppedAfterAnOldStreamHasFailed) {
  member_->stream(
      {}, [](std::string_view) {}, [](const auto&) {});
  internal::move_clock(5s);
  dialed_.back()->end(0, "reset");
  member_->forget_idle();
  EXPECT_EQ(call(), 3U);
}

class TransportTls : public ::testing::Test {
 protected:
  // Starts a server whose self-signed certificate has this common name and these subject alternative names.
  TestServer serve(const std::string& common_name, const std::string& names) const {
    const std::string command = "cd " + directory_.path() +
                                " && openssl req -x509 -days 2 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
                                " -keyout key.pem -out cert.pem -subj /CN=" +
                                common_name + " -addext subjectAltName=" + names + " 2>log";
    EXPECT_EQ(std::system(command.c_str()), 0);
    return TestServer({.scheme = "https",
                       .arguments = {"--cert-file=" + directory_("cert.pem"), "--key-file=" + directory_("key.pem")}});
  }

  bool connects(const std::string& host, const TestServer& server, const std::string& server_name,
                std::chrono::seconds timeout) const {
    const Client client = Client::open({.endpoints = {"https://" + host + ":" + std::to_string(server.port())},
                                        .tls = {.ca_file = directory_("cert.pem"), .server_name = server_name}})
                              .or_throw();
    return client.get("k", {.call = {.timeout = timeout}}).has_value();
  }

 private:
  const testing::TemporaryDirectory directory_;
};

TEST_F(TransportTls, IgnoresTheCommonNameIfThereIsAnAlternativeName) {
  const TestServer server = serve("localhost", "DNS:other.example");
  EXPECT_TRUE(connects("localhost", server, "other.example", 20s));
  EXPECT_FALSE(connects("localhost", server, "", 1s));
}

TEST_F(TransportTls, MatchesAnAddressOnlyAgainstAlternativeNames) {
  {
    const TestServer server = serve("127.0.0.1", "DNS:other.example");
    EXPECT_FALSE(connects("127.0.0.1", server, "", 1s));
  }
  const TestServer server = serve("other.example", "IP:127.0.0.1,DNS:localhost");
  EXPECT_TRUE(connects("127.0.0.1", server, "", 20s));
  EXPECT_TRUE(connects("localhost", server, "", 20s));
}

}  // namespace
}  // namespace conclave::transport_test
