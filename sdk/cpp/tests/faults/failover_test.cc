// What a client does about members that hang, have lost their leader, stand still or cannot be reached. The members are
// made up: two of one cluster, each told how to behave.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <future>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "conclave/client.h"

namespace conclave {
namespace {

using namespace std::chrono_literals;

class FakeMember {
 public:
  enum class Mood {
    kServes,
    kHangs,       // answers nothing
    kLeaderless,  // says so when asked for its status, and answers nothing else
    kStuck,       // answers nothing but that all is well
  };

  FakeMember() : listener_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    EXPECT_EQ(::bind(listener_, reinterpret_cast<sockaddr*>(&address), size), 0);
    EXPECT_EQ(::listen(listener_, 64), 0);
    EXPECT_EQ(::getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    url_ = "http://127.0.0.1:" + std::to_string(ntohs(address.sin_port));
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
      const bool status = got.starts_with("POST /v3/maintenance/status");
      got.erase(0, end);
      std::string body = R"({"header":{"cluster_id":"7","revision":"5"})";
      {
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [&] { return ended_ || answers(status); });
        if (ended_) return;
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
    if (head == std::string_view::npos || length > head) return 0;
    const std::size_t end = head + 4 + std::stoul(std::string(got.substr(length + 15, 8)));
    return got.size() >= end ? end : 0;
  }

  int listener_;
  std::string url_;
  std::thread acceptor_;
  std::mutex mutex_;
  std::condition_variable changed_;
  Mood mood_ = Mood::kServes;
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

TEST_F(Failover, TellsAtOnceThatAWriteMayHaveHappenedOnAMemberThatHangs) {
  used().become(Mood::kHangs);
  const auto start = std::chrono::steady_clock::now();
  const auto put = client_.put("k", "v", {.call = {.timeout = 60s}});
  EXPECT_LT(std::chrono::steady_clock::now() - start, 20s);
  ASSERT_FALSE(put);
  EXPECT_EQ(put.error().code, Code::kUnavailable);
  EXPECT_EQ(put.error().outcome, Outcome::kMayHaveHappened);
  EXPECT_TRUE(client_.put("k", "v"));
}

TEST_F(Failover, LetsAWriteWaitForAnElection) {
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
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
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

}  // namespace
}  // namespace conclave
