// What a client does about members that hang, have lost their leader, stand still or cannot be reached. The members are
// made up: two of one cluster, each told how to behave.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <future>
#include <list>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "conclave/client.h"
#include "sdk/cpp/testing/reserved_port.h"
#include "support/test_log.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave {
namespace {

using namespace std::chrono_literals;

class FakeMember {
 public:
  enum class Mood {
    kServes,
    kHangs,        // answers nothing
    kLeaderless,   // says so when asked for its status, and answers nothing else
    kStuck,        // answers nothing but that all is well
    kDisconnects,  // closes the connection after each request, without a response
  };

  explicit FakeMember(int family = AF_INET) : listener_(::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in v4 = testing::loopback(0);
    sockaddr_in6 v6{};
    v6.sin6_family = AF_INET6;
    v6.sin6_addr = in6addr_loopback;
    const bool ipv6 = family == AF_INET6;
    auto* address = ipv6 ? reinterpret_cast<sockaddr*>(&v6) : reinterpret_cast<sockaddr*>(&v4);
    socklen_t size = ipv6 ? sizeof v6 : sizeof v4;
    EXPECT_EQ(::bind(listener_, address, size), 0);
    EXPECT_EQ(::listen(listener_, 64), 0);
    EXPECT_EQ(::getsockname(listener_, address, &size), 0);
    port_ = std::to_string(ntohs(ipv6 ? v6.sin6_port : v4.sin_port));
    url_ = (ipv6 ? "http://[::1]:" : "http://127.0.0.1:") + port_;
    acceptor_ = std::thread([this] {
      for (int peer = ::accept(listener_, nullptr, nullptr); peer >= 0; peer = ::accept(listener_, nullptr, nullptr)) {
        std::scoped_lock lock(mutex_);
        peers_.push_back(peer);
        threads_.emplace_back([this, peer] { serve(peer); });
      }
    });
  }
  ~FakeMember() {
    ::shutdown(listener_, SHUT_RDWR);
    acceptor_.join();
    {
      std::scoped_lock lock(mutex_);
      ended_ = true;
      for (const int peer : peers_) ::shutdown(peer, SHUT_RDWR);
      changed_.notify_all();
    }
    for (std::thread& thread : threads_) thread.join();
    for (const int peer : peers_) ::close(peer);
    ::close(listener_);
  }
  FakeMember(const FakeMember&) = delete;
  FakeMember& operator=(const FakeMember&) = delete;

  const std::string& url() const { return url_; }
  const std::string& port() const { return port_; }
  int requests() const { return requests_; }
  int member_lists() const { return member_lists_; }
  void set_cluster(int id) { cluster_ = id; }
  void set_members(std::string members) {  // the items of a JSON array
    std::scoped_lock lock(mutex_);
    members_ = std::move(members);
  }
  void become(Mood mood) {
    std::scoped_lock lock(mutex_);
    mood_ = mood;
    changed_.notify_all();
  }

 private:
  bool answers(bool status) const { return mood_ == Mood::kServes || (status && mood_ != Mood::kHangs); }

  // One request after the other, each held back until the mood allows an answer.
  void serve(int peer) {
    std::string got;
    while (true) {
      std::size_t end = 0;
      while ((end = request_end(got)) == 0) {
        char buffer[4096];
        const ssize_t n = ::recv(peer, buffer, sizeof buffer, 0);
        if (n <= 0) return;
        got.append(buffer, static_cast<std::size_t>(n));
      }
      const bool status = got.starts_with("POST /v3/maintenance/status") || got.starts_with("GET /health");
      const bool member_list = got.starts_with("POST /v3/cluster/member/list");
      got.erase(0, end);
      ++requests_;
      std::string body = R"({"header":{"cluster_id":")" + std::to_string(cluster_) + R"(","revision":"5"})";
      {
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [&] { return ended_ || mood_ == Mood::kDisconnects || answers(status); });
        if (ended_ || mood_ == Mood::kDisconnects) {
          ::shutdown(peer, SHUT_RDWR);
          return;
        }
        if (member_list) {
          body += R"(,"members":[)" + members_ + "]";
          ++member_lists_;
        }
        if (status && mood_ != Mood::kLeaderless) body += R"(,"leader":"1")";
      }
      body += '}';
      const std::string answer =
          "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: " + std::to_string(body.size()) +
          "\r\n\r\n" + body;
      if (::send(peer, answer.data(), answer.size(), MSG_NOSIGNAL) < 0) return;
    }
  }

  static std::size_t request_end(std::string_view got) {
    const std::size_t head = got.find("\r\n\r\n");
    const std::size_t length = got.find("Content-Length:");
    if (head == std::string_view::npos) return 0;
    if (length > head) return head + 4;
    const std::size_t end = head + 4 + std::stoul(std::string(got.substr(length + 15, 8)));
    return got.size() >= end ? end : 0;
  }

  int listener_;
  std::string url_;
  std::string port_;
  std::atomic<int> cluster_{7};
  std::atomic<int> requests_{0};
  std::atomic<int> member_lists_{0};
  std::thread acceptor_;
  std::mutex mutex_;
  std::condition_variable changed_;
  Mood mood_ = Mood::kServes;
  std::string members_;
  bool ended_ = false;
  std::vector<int> peers_;
  std::list<std::thread> threads_;
};
using Mood = FakeMember::Mood;

class Failover : public ::testing::Test {
 protected:
  // The member that the client talks to, and the other one.
  FakeMember& used() { return client_.status().or_throw().endpoint == a_.url() ? a_ : b_; }

  FakeMember a_;
  FakeMember b_;
  const Client client_ = Client::open({.endpoints = {a_.url(), b_.url()}}).or_throw();
};

class FailoverOfReads : public Failover, public ::testing::WithParamInterface<Mood> {};

TEST_P(FailoverOfReads, GoToTheOtherMemberInTime) {
  FakeMember& left = used();
  left.become(GetParam());
  const auto start = std::chrono::steady_clock::now();
  EXPECT_TRUE(client_.get("k", {.call = {.timeout = 30s}}));
  EXPECT_LT(std::chrono::steady_clock::now() - start, 5s);        // 1.3 s; for one that stands still half of 5 s
  EXPECT_TRUE(client_.put("k", "v", {.call = {.timeout = 2s}}));  // the member is left
}
INSTANTIATE_TEST_SUITE_P(Moods, FailoverOfReads, ::testing::Values(Mood::kHangs, Mood::kLeaderless, Mood::kStuck));

using FailoverInFallback = testing::InFallback<Failover>;

TEST_F(FailoverInFallback, TellsAtOnceThatAWriteMayHaveHappenedOnAMemberThatHangs) {
  used().become(Mood::kHangs);
  const auto start = std::chrono::steady_clock::now();
  const auto put = client_.put("k", "v", {.call = {.timeout = 60s}});
  EXPECT_LT(std::chrono::steady_clock::now() - start, 20s);
  ASSERT_FALSE(put);
  EXPECT_EQ(put.error().code, Code::kUnavailable);
  EXPECT_EQ(put.error().outcome, Outcome::kMayHaveHappened);
  EXPECT_TRUE(client_.put("k", "v"));
}

TEST_F(FailoverInFallback, LetsAWriteWaitForAnElection) {
  FakeMember& member = used();
  member.become(Mood::kLeaderless);
  auto put = std::async(std::launch::async, [this] { return client_.put("k", "v", {.call = {.timeout = 60s}}); });
  EXPECT_EQ(put.wait_for(2s), std::future_status::timeout);
  member.become(Mood::kServes);
  EXPECT_TRUE(put.get());
}

TEST_F(Failover, ManyCallsUnderWayAllReachTheOtherMember) {
  used().become(Mood::kHangs);
  std::vector<std::future<Result<std::optional<KeyValue>>>> gets;
  for (int i = 0; i < 40; ++i) {
    gets.push_back(std::async(std::launch::async, [this] { return client_.get("k", {.call = {.timeout = 30s}}); }));
  }
  for (auto& get : gets) EXPECT_TRUE(get.get());
}

// A port whose queue of connections is full: the system answers no further one.
TEST_F(Failover, WritesToAnotherMemberWhenOneCannotBeReached) {
  const int full = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address = testing::loopback(0);
  socklen_t size = sizeof address;
  ASSERT_EQ(::bind(full, reinterpret_cast<sockaddr*>(&address), size), 0);
  ASSERT_EQ(::listen(full, 0), 0);
  ASSERT_EQ(::getsockname(full, reinterpret_cast<sockaddr*>(&address), &size), 0);
  std::vector<int> fillers;
  for (int i = 0; i < 4; ++i) {
    fillers.push_back(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    (void)::connect(fillers.back(), reinterpret_cast<const sockaddr*>(&address), size);
  }
  const std::string url = "http://127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  for (int i = 0; i < 4; ++i) {  // each begins with a random member
    const Client client = Client::open({.endpoints = {url, a_.url()}}).or_throw();
    EXPECT_TRUE(client.put("k", "v", {.call = {.timeout = 30s}}));
  }
  for (const int filler : fillers) ::close(filler);
  ::close(full);
}

using testing::eventually;
using testing::LogCounter;

// Returns when the lines logged so far have been delivered.
void flush_log(const Client& client, const LogCounter& marker) {
  const int before = marker.count();
  internal::Access::core(client).log(LogLevel::kInfo, "marker");
  ASSERT_TRUE(eventually([&] { return marker.count() > before; }));
}

std::function<void(const LogLine&)> log_to_all(std::initializer_list<LogCounter> counters) {
  return [counters = std::vector(counters)](const LogLine& line) {
    for (const LogCounter& counter : counters) counter.sink()(line);
  };
}

TEST(FailoverLog, NamesMembersAndCauseOncePerOutage) {
  FakeMember a;
  FakeMember b;
  const LogCounter failure("member " + a.url() + " failed: the member has no leader; failing over to " + b.url());
  const LogCounter recovery("member " + a.url() + " recovered after ");
  const LogCounter marker("marker");
  const LogCounter all("");
  const Client client =
      Client::open(
          {.endpoints = {a.url(), b.url()}, .call_timeout = 60s, .log = log_to_all({failure, recovery, marker, all})})
          .or_throw();
  internal::Core& core = internal::Access::core(client);
  core.tuning().probe = 30s;                                        // a slow machine must not change the cause
  while (core.budget().take(internal::BootClock::now())) continue;  // so that no copy overtakes the probe
  core.endpoints().good(0);
  a.become(Mood::kLeaderless);
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(client.get("k"));
  flush_log(client, marker);
  EXPECT_EQ(failure.count(), 1);
  EXPECT_EQ(all.count() - marker.count(), 1);

  a.become(Mood::kServes);
  b.become(Mood::kDisconnects);
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(client.get("k"));
  flush_log(client, marker);
  EXPECT_EQ(recovery.count(), 1);
  EXPECT_EQ(all.count() - marker.count(), 3);  // including the failure of b
}

TEST(TypedEndpoints, ReachTheMember) {
  const FakeMember member;
  const std::string address = "127.0.0.1:" + member.port();
  for (const std::string& typed : {address, " HTTP://" + address + "/,\n", member.url() + ", " + member.url()}) {
    ::setenv("CONCLAVE_ENDPOINTS", typed.c_str(), 1);
    const ClientOptions from_environment = ClientOptions::from_environment().or_throw();
    ::unsetenv("CONCLAVE_ENDPOINTS");
    for (const ClientOptions& options : {from_environment, ClientOptions{.endpoints = {typed}}})
      EXPECT_EQ(Client::open(options).or_throw().status().or_throw().endpoint, member.url()) << typed;
  }
}

TEST(TypedEndpoints, ReachAnIpv6Member) {
  const FakeMember member(AF_INET6);
  for (const std::string& typed : {member.url(), "[::1]:" + member.port()}) {
    const Client client = Client::open({.endpoints = {typed}}).or_throw();
    EXPECT_EQ(client.put("k", "v").or_throw().revision, Revision{5});
    EXPECT_EQ(client.status().or_throw().endpoint, "http://[::1]:" + member.port());
  }
}

class FollowMembers : public ::testing::Test {
 protected:
  using Urls = std::set<std::string>;

  static std::string voter(const std::string& url) { return R"({"clientURLs":[")" + url + R"("]})"; }

  void list(const std::string& members) {
    for (FakeMember* member : {&a_, &b_, &c_}) member->set_members(members);
  }

  // The first response is delayed until the timer thread has the short interval.
  Client open(std::function<void(const LogLine&)> log = nullptr) {
    a_.become(Mood::kHangs);
    Client client = Client::open({.endpoints = {a_.url()}, .log = std::move(log), .follow_members = true}).or_throw();
    internal::Core& core = internal::Access::core(client);
    const auto tuned = std::make_shared<std::promise<void>>();
    auto done = tuned->get_future();
    core.loop().post([&core, tuned] {
      core.tuning().member_list = 20ms;
      tuned->set_value();
    });
    done.wait();
    a_.become(Mood::kServes);
    return client;
  }

  static bool endpoints_become(const Client& client, const Urls& expected) {
    const internal::Endpoints& endpoints = internal::Access::core(client).endpoints();
    const auto reached = [&] {
      Urls urls;
      for (const std::size_t i : internal::endpoint_indexes(endpoints.active())) urls.insert(endpoints.url(i));
      return urls == expected;
    };
    return eventually(reached, 30s);
  }

  bool reads_the_list_again() const {
    const auto reads = [this] { return a_.member_lists() + b_.member_lists() + c_.member_lists(); };
    const int before = reads();
    return eventually([&] { return reads() >= before + 3; }, 30s);
  }

  FakeMember a_;
  FakeMember b_;
  FakeMember c_;
};

TEST_F(FollowMembers, IsOffByDefault) {
  list(voter(b_.url()));
  const Client client = Client::open({.endpoints = {a_.url()}}).or_throw();
  ASSERT_TRUE(client.get("k"));
  EXPECT_EQ(a_.requests(), 1);
  EXPECT_EQ(b_.requests(), 0);
}

TEST_F(FollowMembers, SurvivesTheReplacementOfEveryMember) {
  list(voter(a_.url()) + "," + voter(b_.url()));
  const Client client = open();
  ASSERT_TRUE(endpoints_become(client, {a_.url(), b_.url()}));
  a_.become(Mood::kDisconnects);
  list(voter(c_.url()));
  ASSERT_TRUE(endpoints_become(client, {c_.url()}));
  EXPECT_EQ(client.status().or_throw().endpoint, c_.url());
  EXPECT_TRUE(eventually([&] { return client.state() == ConnectionState::kConnected; }));
  EXPECT_EQ(client.metrics().find(a_.url() + '"'), std::string::npos);
}

TEST_F(FollowMembers, ReturnsToTheConfiguredEndpointWhenAllOthersFail) {
  list(voter(b_.url()));
  const Client client = open();
  ASSERT_TRUE(endpoints_become(client, {a_.url(), b_.url()}));
  a_.become(Mood::kDisconnects);
  ASSERT_TRUE(endpoints_become(client, {b_.url()}));
  a_.become(Mood::kServes);
  b_.become(Mood::kDisconnects);
  EXPECT_EQ(client.status({.timeout = 30s}).or_throw().endpoint, a_.url());
}

TEST_F(FollowMembers, IgnoresLearnersOtherClustersAndUnusableUrls) {
  c_.set_cluster(8);
  list(R"({"isLearner":true,"clientURLs":[")" + b_.url() + R"("]},{"name":""},)" + voter(c_.url()) + "," +
       voter("https://127.0.0.1:" + b_.port()) + "," + voter("http://0.0.0.0:" + b_.port()) + "," + voter("nonsense"));
  const LogCounter ignored("not using ");
  const LogCounter marker("marker");
  const Client client = open(log_to_all({ignored, marker}));
  ASSERT_TRUE(eventually([&] { return ignored.count() >= 4; }, 30s));
  ASSERT_TRUE(reads_the_list_again());
  flush_log(client, marker);
  EXPECT_EQ(ignored.count(), 4);
  EXPECT_TRUE(endpoints_become(client, {a_.url()}));
  EXPECT_EQ(b_.requests(), 0);
}

TEST_F(FollowMembers, KeepsItsEndpointsWhenTheListIsEmpty) {
  list(voter(b_.url()));
  const Client client = open();
  ASSERT_TRUE(endpoints_become(client, {a_.url(), b_.url()}));
  list("");
  ASSERT_TRUE(reads_the_list_again());
  EXPECT_TRUE(endpoints_become(client, {a_.url(), b_.url()}));
}

}  // namespace
}  // namespace conclave
