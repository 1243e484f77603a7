#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <mutex>
#include <thread>
#include <vector>

#include "conclave/semaphore.h"
#include "conclave/shared_mutex.h"
#include "support/test_server.h"
#include "support/test_timeout.h"
#include "support/test_wait.h"

namespace conclave::shared_mutex_test {
namespace {

using namespace std::chrono_literals;
using testing::keys_become;
using testing::TestServer;

class Sharing : public ::testing::Test {
 protected:
  Session session() const { return Session::open(client, {.ttl = 20s}).or_throw(); }

  TestServer server;
  const Client client = server.client();
};

using SharedMutexTest = Sharing;
using SemaphoreTest = Sharing;

TEST_F(SharedMutexTest, HasManyReadersOrOneWriter) {
  constexpr int kThreads = 8;
  std::atomic<int> readers{0};
  std::atomic<int> writers{0};
  std::vector<std::jthread> threads;
  const auto one = session();
  const auto two = session();
  for (int i = 0; i < kThreads; ++i) {
    threads.emplace_back([&, i] {
      const SharedMutex mutex(i % 2 == 0 ? one : two, "l");
      for (int n = 0; n < 8; ++n) {
        if ((i + n) % 4 == 0) {
          auto lock = mutex.lock({.timeout = 60s}).or_throw();
          EXPECT_EQ(writers.fetch_add(1), 0);
          EXPECT_EQ(readers, 0);
          EXPECT_TRUE(lock.held());
          writers.fetch_sub(1);
          lock.unlock().or_throw();
        } else {
          auto lock = mutex.lock_shared({.timeout = 60s}).or_throw();
          ++readers;
          EXPECT_EQ(writers, 0);
          --readers;
          lock.unlock().or_throw();
        }
      }
    });
  }
  threads.clear();
  EXPECT_EQ(testing::keys_below(client, "l/"), 0);
}

TEST_F(SharedMutexTest, ServesAWriterBeforeReadersThatCameLater) {
  const auto own = session();
  const SharedMutex mutex(own, "l");
  auto first = mutex.lock_shared().or_throw();
  auto second = mutex.lock_shared({.timeout = 10s}).or_throw();  // together
  auto writing = std::async(std::launch::async, [&] { return mutex.lock({.timeout = 60s}).or_throw(); });
  ASSERT_TRUE(keys_become(client, "l/write/", 1));
  EXPECT_FALSE(mutex.try_lock_shared().or_throw().has_value());
  auto reading = std::async(std::launch::async, [&] { return mutex.lock_shared({.timeout = 60s}).or_throw(); });
  ASSERT_TRUE(keys_become(client, "l/read/", 3));
  second.unlock().or_throw();
  EXPECT_EQ(writing.wait_for(100ms), std::future_status::timeout);  // one reader is left
  first.unlock().or_throw();
  auto writer = writing.get();
  EXPECT_GT(writer.token(), second.token());
  EXPECT_EQ(reading.wait_for(100ms), std::future_status::timeout);
  EXPECT_FALSE(mutex.try_lock().or_throw().has_value());
  writer.unlock().or_throw();
  EXPECT_GT(reading.get().token(), writer.token());
}

TEST_F(SharedMutexTest, LeavesNothingBehindAndNamesAMutexOfTheSameName) {
  const auto one = session();
  const testing::TimeoutClient waiter(server);
  const Session& two = waiter.session();
  auto reading = SharedMutex(one, "l").lock_shared().or_throw();
  const Error late = waiter.time_out([&](const CallOptions& call) { return SharedMutex(two, "l").lock(call); });
  EXPECT_EQ(late.code, Code::kDeadlineExceeded);
  ASSERT_TRUE(keys_become(client, "l/", 1));
  auto other = Mutex(one, "m").lock().or_throw();
  const auto refused = SharedMutex(two, "m").lock({.timeout = 10s});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Code::kFailedPrecondition);
  EXPECT_NE(refused.error().message.find(other.key()), std::string::npos);
}

TEST_F(SharedMutexTest, PassesOnWhenAReaderIsLost) {
  auto one = session();
  const auto two = session();
  auto reading = SharedMutex(one, "l").lock_shared().or_throw();
  auto writing = std::async(std::launch::async, [&] { return SharedMutex(two, "l").lock({.timeout = 60s}); });
  ASSERT_TRUE(keys_become(client, "l/", 2));
  one.close().or_throw();
  EXPECT_TRUE(writing.get().or_throw().held());
  EXPECT_FALSE(reading.held());
  EXPECT_EQ(reading.unlock().error().code, Code::kAborted);
}

TEST_F(SemaphoreTest, HasNeverMoreHoldersThanItsLimit) {
  constexpr int kLimit = 3;
  std::atomic<int> holders{0};
  std::vector<std::jthread> threads;
  const auto one = session();
  const auto two = session();
  for (int i = 0; i < 9; ++i) {
    threads.emplace_back([&, i] {
      const Semaphore semaphore(i % 2 == 0 ? one : two, "s", kLimit);
      for (int n = 0; n < 8; ++n) {
        auto permit = semaphore.acquire({.timeout = 60s}).or_throw();
        EXPECT_LE(++holders, kLimit);
        --holders;
        permit.unlock().or_throw();
      }
    });
  }
  threads.clear();
  EXPECT_EQ(testing::keys_below(client, "s/holders/"), 0);
  EXPECT_EQ(client.get("s/limit").or_throw()->value, "3");
}

TEST_F(SemaphoreTest, GrantsInTheOrderOfArrivalAndTriesWithoutWaiting) {
  auto one = session();
  const auto two = session();
  const Semaphore semaphore(two, "s", 2);
  auto lost = Semaphore(one, "s", 2).try_acquire().or_throw();
  auto held = semaphore.try_acquire().or_throw();
  ASSERT_TRUE(lost && held);
  EXPECT_FALSE(semaphore.try_acquire().or_throw().has_value());
  ASSERT_TRUE(keys_become(client, "s/holders/", 2));
  std::mutex mutex;
  std::vector<int> order;
  std::vector<Lock> permits;
  std::vector<std::jthread> threads;
  for (int i = 0; i < 3; ++i) {
    threads.emplace_back([&, i] {
      auto permit = semaphore.acquire({.timeout = 60s}).or_throw();
      std::scoped_lock guard(mutex);
      order.push_back(i);
      permits.push_back(std::move(permit));
    });
    ASSERT_TRUE(keys_become(client, "s/holders/", 3 + i));
  }
  const auto granted = [&](std::size_t count) {
    return testing::eventually([&] {
      std::scoped_lock guard(mutex);
      return order.size() == count;
    });
  };
  one.close().or_throw();  // a holder that dies gives its permit back
  ASSERT_TRUE(granted(1));
  held->unlock().or_throw();
  ASSERT_TRUE(granted(2));
  {
    std::scoped_lock guard(mutex);
    permits.front().unlock().or_throw();
  }
  ASSERT_TRUE(granted(3));
  EXPECT_EQ(order, (std::vector{0, 1, 2}));
}

TEST_F(SemaphoreTest, RefusesAnotherLimitAndGivesUpInTime) {
  const auto own = session();
  auto held = Semaphore(own, "s", 1).acquire().or_throw();
  const auto other = Semaphore(own, "s", 2).acquire({.timeout = 10s});
  ASSERT_FALSE(other);
  EXPECT_EQ(other.error().code, Code::kFailedPrecondition);
  EXPECT_EQ(Semaphore(own, "s", 0).acquire().error().code, Code::kInvalidArgument);
  const testing::TimeoutClient waiter(server);
  const Semaphore semaphore(waiter.session(), "s", 1);
  const Error late = waiter.time_out([&](const CallOptions& call) { return semaphore.acquire(call); });
  EXPECT_EQ(late.code, Code::kDeadlineExceeded);
  EXPECT_EQ(late.outcome, Outcome::kNothingHappened);
  ASSERT_TRUE(keys_become(client, "s/holders/", 1));
  EXPECT_TRUE(held.held());
}

}  // namespace
}  // namespace conclave::shared_mutex_test
