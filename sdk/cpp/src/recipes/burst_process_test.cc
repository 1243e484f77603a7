#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <future>
#include <map>
#include <numeric>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "conclave/nonblocking.h"
#include "conclave/stm.h"
#include "support/bursts.h"
#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_timeout.h"
#include "support/test_wait.h"

namespace conclave::burst_test {
namespace {

using namespace std::chrono_literals;
using testing::Burst;
using testing::Crowd;
using testing::eventually;
using testing::TestProxy;
using testing::TestServer;

constexpr int kCallers = 200;
constexpr int kSetUpRequests = 110;     // such as those that store a semaphore's limit
constexpr auto kKeyCheckInterval = 5s;  // a session reads each of its keys that often

TEST(Bursts, NeedAFewRequestsForEachCaller) {
  std::map<std::string_view, int> requests_max{
      {"mutex", 2},   {"try_lock", 2},       {"multi_mutex", 4},  {"election", 2},    {"writers", 5},
      {"readers", 5}, {"semaphore_3", 3},    {"semaphore_50", 3}, {"all_permits", 3}, {"try_acquire", 8},
      {"counter", 2}, {"idle_pop", 3},       {"queue", 3},        {"try_pop", 3},     {"priority_queue", 4},
      {"barrier", 1}, {"double_barrier", 6}, {"update", 8},       {"atomically", 8}};
  // In the fallback, a push may first have to read, create and read the key for its receipt.
  for (const char* name : {"idle_pop", "queue", "try_pop"}) requests_max.at(name) += testing::exactly_once() ? 0 : 3;
  TestServer server;
  for (const Burst& burst : testing::bursts()) {
    SCOPED_TRACE(burst.name);
    const auto began = std::chrono::steady_clock::now();
    Crowd crowd(server.options(), 1, kCallers);
    burst.run(crowd, std::string(burst.name));
    const std::int64_t requests = crowd.requests();
    const auto key_checks = (std::chrono::steady_clock::now() - began) / kKeyCheckInterval;
    EXPECT_EQ(crowd.errors(), std::vector<Error>());
    EXPECT_LE(requests, (requests_max.at(burst.name) + key_checks) * kCallers + kSetUpRequests);
  }
}

TEST(Bursts, DoNotListAllParticipantsOrHoldersForEachCaller) {
  constexpr int kMany = 600;
  const std::map<std::string_view, std::size_t> bytes_max{{"double_barrier", 8 << 10}, {"all_permits", 24 << 10}};
  TestServer server;
  for (const auto& [name, bytes] : bytes_max) {
    const TestProxy proxy(server.port());
    Crowd crowd({.endpoints = {proxy.endpoint()}}, 1, kMany);
    std::ranges::find(testing::bursts(), name, &Burst::name)->run(crowd, std::string(name));
    EXPECT_EQ(crowd.errors(), std::vector<Error>()) << name;
    EXPECT_LE(proxy.response_bytes() / kMany, bytes) << name;
  }
}

TEST(Bursts, GiveEachAddItsOwnResult) {
  TestServer server;
  Crowd crowd(server.options(), 2, kCallers);
  std::vector<std::int64_t> sums(kCallers);
  for (int i = 0; i < kCallers; ++i) {
    nonblocking::add(Counter(crowd.client(i), "counter"), 1, {.timeout = 2min},
                     [&crowd, &sum = sums[static_cast<std::size_t>(i)]](const Result<std::int64_t>& result) {
                       sum = result.value_or(0);
                       crowd.finish({});
                     });
  }
  crowd.await(kCallers);
  std::ranges::sort(sums);
  std::vector<std::int64_t> expected(kCallers);
  std::iota(expected.begin(), expected.end(), 1);
  EXPECT_EQ(sums, expected);
}

TEST(Bursts, EndAQueuedCallWithoutAnEffect) {
  TestServer server;
  Crowd crowd(server.options(), 1, 1);
  const Queue queue(crowd.client(0), "queue");
  nonblocking::pop(queue, {},
                   [&crowd](const Result<std::string>& item) { crowd.finish(item.transform([](auto&) {})); });
  ASSERT_TRUE(eventually([&] { return crowd.requests() > 0; }));
  EXPECT_EQ(queue.pop({.timeout = 50ms}).error(),
            (Error{.code = Code::kDeadlineExceeded,
                   .message = "timed out waiting to pop from queue, behind other calls of this client"}));
  EXPECT_EQ(queue.try_pop().or_throw(), std::nullopt);

  nonblocking::pop(queue, {},
                   [&crowd](const Result<std::string>& item) { crowd.finish(item.transform([](auto&) {})); });
  Client(crowd.client(0)).close().or_throw();
  crowd.await(2);
  EXPECT_EQ(crowd.errors().size(), 2U);
}

// The limit is above the number of keys that an acquisition lists at first.
TEST(Bursts, KeepTheLimitOfALargeSemaphoreAndFewWaitersInTheCluster) {
  constexpr std::size_t kLimit = 150;
  constexpr int kWaiters = 100;
  TestServer server;
  Crowd crowd(server.options(), 1, kWaiters);
  const Semaphore semaphore(crowd.session(0), "semaphore", kLimit);
  std::vector<Lock> held;
  while (held.size() < kLimit - 1) held.push_back(semaphore.acquire().or_throw());
  held.push_back(semaphore.try_acquire().or_throw().value());
  EXPECT_FALSE(semaphore.try_acquire().or_throw());
  const testing::TimeoutClient other(server);
  const Semaphore full(other.session(), "semaphore", kLimit);
  EXPECT_EQ(other.time_out([&](const CallOptions& call) { return full.acquire(call); }).code, Code::kDeadlineExceeded);
  ASSERT_EQ(full.contenders().or_throw().size(), kLimit);

  for (int i = 0; i < kWaiters; ++i)
    nonblocking::acquire(semaphore, {}, [&crowd](Result<Lock> permit) {
      crowd.finish(permit ? permit->commit(Txn().then(op::put("data", ""))).transform([](auto&&) {})
                          : fail(permit.error()));
    });
  ASSERT_TRUE(eventually([&] { return semaphore.contenders().or_throw().size() >= kLimit + 64; }));
  crowd.await_silence();
  EXPECT_EQ(semaphore.contenders().or_throw().size(), kLimit + 64);
  EXPECT_FALSE(crowd.client(0).get("data").or_throw());
  held.pop_back();
  crowd.await(kWaiters);
  EXPECT_EQ(crowd.errors(), std::vector<Error>());
  EXPECT_EQ(crowd.client(0).get("data").or_throw().value().version, kWaiters);
}

// The queue keeps moving, but needs 8 s for each round.
TEST(Bursts, GiveAnUpdateAnAttemptBeforeItsDeadline) {
  constexpr int kSlowCallers = 20;
  TestServer server;
  const Client client = server.client();
  std::stop_source stop;
  std::atomic<int> queued = 0;
  const auto keep_losing = [&] {
    int attempt = 0;
    const auto lose = [&](Stm& stm) -> Status {
      if (const auto read = stm.get("key"); !read) return fail(read.error());  // when the call is stopped
      (void)client.put("key", "other").or_throw();
      if (++attempt == 2) ++queued;
      if (attempt > 2) std::this_thread::sleep_for(400ms);
      stm.put("result", "slow");
      return {};
    };
    (void)atomically(client, lose, {.call = {.timeout = 1min, .stop = stop.get_token()}});
  };
  std::array<std::jthread, kSlowCallers> slow;
  for (std::jthread& thread : slow) thread = std::jthread(keep_losing);
  EXPECT_TRUE(eventually([&] { return queued == kSlowCallers; }));
  int attempt = 0;
  const auto lose_twice = [&](Stm& stm) -> Status {
    if (++attempt <= 2) {
      (void)stm.get("key").or_throw();
      (void)client.put("key", "other").or_throw();
    }
    stm.put("result", "fast");
    return {};
  };
  (void)atomically(client, lose_twice, {.call = {.timeout = 4s}});
  stop.request_stop();
  EXPECT_EQ(attempt, 3);
}

TEST(Bursts, OutlastAnAtomicFunctionThatNeverReturns) {
  TestServer server;
  const Client client = server.client();
  // Two conflicts make a call take the turn for its third attempt.
  const auto update = [&client](const std::function<void()>& in_turn) {
    int attempt = 0;
    return atomically(client,
                      [&](Stm& stm) -> Status {
                        (void)stm.get("key").or_throw();
                        ++attempt < 3 ? (void)client.put("key", "other").or_throw() : in_turn();
                        stm.put("result", "");
                        return {};
                      },
                      {.call = {.timeout = 1min}});
  };
  std::promise<void> stuck;
  std::promise<void> resume;
  auto first = std::async(std::launch::async, update, [&, once = std::make_shared<std::once_flag>()] {
    std::call_once(*once, [&] {
      stuck.set_value();
      resume.get_future().wait();
    });
  });
  stuck.get_future().wait();
  EXPECT_TRUE(update([] {}));
  resume.set_value();
  EXPECT_TRUE(first.get());
}

}  // namespace
}  // namespace conclave::burst_test
