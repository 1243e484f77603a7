#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <thread>
#include <vector>

#include "conclave/barrier.h"
#include "support/test_server.h"
#include "support/test_timeout.h"
#include "support/test_wait.h"

namespace conclave::barrier_test {
namespace {

using namespace std::chrono_literals;
using testing::keys_become;
using testing::TestServer;

class Barriers : public ::testing::Test {
 protected:
  Session session() const { return Session::open(client, {.ttl = 20s}).or_throw(); }

  TestServer server;
  const Client client = server.client();
};

using BarrierTest = Barriers;
using DoubleBarrierTest = Barriers;

TEST_F(BarrierTest, KeepsAllWaitingUntilItIsReleased) {
  const Barrier barrier(client, "b");
  barrier.wait().or_throw();  // nobody holds it
  barrier.hold().or_throw();
  EXPECT_EQ(barrier.hold().error().code, Code::kAlreadyExists);
  const testing::TimeoutClient other(server);
  const Error late = other.time_out([&](const CallOptions& call) { return Barrier(other.client(), "b").wait(call); });
  EXPECT_EQ(late.code, Code::kDeadlineExceeded);
  std::vector<std::future<Status>> waiting;
  for (int i = 0; i < 3; ++i)
    waiting.push_back(std::async(std::launch::async, [&] { return barrier.wait({.timeout = 60s}); }));
  for (const auto& one : waiting) EXPECT_EQ(one.wait_for(50ms), std::future_status::timeout);
  barrier.release().or_throw();
  for (auto& one : waiting) one.get().or_throw();
  barrier.release().or_throw();  // held by nobody
}

TEST_F(BarrierTest, GoesWithTheSessionOfWhoHoldsIt) {
  auto own = session();
  const Barrier barrier(client, "b");
  barrier.hold({.lease = own.lease()}).or_throw();
  auto waiting = std::async(std::launch::async, [&] { return barrier.wait({.timeout = 60s}); });
  EXPECT_EQ(waiting.wait_for(50ms), std::future_status::timeout);
  own.close().or_throw();
  waiting.get().or_throw();
}

TEST_F(DoubleBarrierTest, BeginsAndEndsEachRoundTogether) {
  constexpr int kCount = 4;
  constexpr int kRounds = 6;
  std::atomic<int> inside{0};
  std::atomic<int> finished{0};
  std::vector<Session> sessions;
  for (int i = 0; i < kCount; ++i) sessions.push_back(session());
  std::vector<std::jthread> threads;
  for (int i = 0; i < kCount; ++i) {
    threads.emplace_back([&, i] {
      const DoubleBarrier barrier(sessions[static_cast<std::size_t>(i)], "d", kCount);
      for (int round = 0; round < kRounds; ++round) {
        EXPECT_EQ(finished / kCount, round);  // nobody is a round ahead
        ++inside;
        auto presence = barrier.enter({.timeout = 60s}).or_throw();
        EXPECT_GE(inside, (round + 1) * kCount);  // all have come
        EXPECT_TRUE(presence.held());
        ++finished;
        presence.leave({.timeout = 60s}).or_throw();
        EXPECT_GE(finished, (round + 1) * kCount);  // all have left
      }
    });
  }
  threads.clear();
  EXPECT_EQ(testing::keys_below(client, "d/"), 0);
}

TEST_F(DoubleBarrierTest, RefusesOneTooManyAndDoesNotWaitForTheDead) {
  auto one = session();
  auto two = session();
  auto first = std::async(std::launch::async, [&] { return DoubleBarrier(one, "d", 2).enter({.timeout = 60s}); });
  ASSERT_TRUE(keys_become(client, "d/waiters/", 1));
  auto second = DoubleBarrier(two, "d", 2).enter({.timeout = 60s}).or_throw();
  auto presence = first.get().or_throw();
  EXPECT_EQ(DoubleBarrier(two, "d", 2).enter({.timeout = 10s}).error().code, Code::kResourceExhausted);
  ASSERT_TRUE(keys_become(client, "d/waiters/", 2));
  auto leaving = std::async(std::launch::async, [&] { return presence.leave({.timeout = 60s}); });
  EXPECT_EQ(leaving.wait_for(50ms), std::future_status::timeout);
  two.close().or_throw();
  leaving.get().or_throw();
  EXPECT_FALSE(second.held());
  EXPECT_EQ(second.leave().error().code, Code::kAborted);
  EXPECT_EQ(testing::keys_below(client, "d/"), 0);
}

TEST_F(DoubleBarrierTest, LeavesNoKeyBehindWhenNotAllCome) {
  const auto own = session();
  const auto late = DoubleBarrier(own, "d", 2).enter({.timeout = 200ms});
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().code, Code::kDeadlineExceeded);
  ASSERT_TRUE(keys_become(client, "d/", 0));
  EXPECT_EQ(DoubleBarrier(own, "d", 0).enter().error().code, Code::kInvalidArgument);
}

}  // namespace
}  // namespace conclave::barrier_test
