#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "conclave/async.h"
#include "conclave/nonblocking.h"
#include "support/test_files.h"
#include "support/test_server.h"
#include "support/test_timeout.h"
#include "support/test_wait.h"

namespace conclave::lock_async_test {
namespace {

using namespace std::chrono_literals;
using testing::keys_become;

class LockAsync : public ::testing::Test {
 protected:
  testing::TestServer server;
  const Client client = server.client();
  const Session one = Session::open(client, {.ttl = 60s}).or_throw();
  const Session two = Session::open(client, {.ttl = 60s}).or_throw();
};

TEST_F(LockAsync, WaitsForManyLocksWithoutThreads) {
  constexpr int kLocks = 100;
  std::vector<Lock> held;
  held.reserve(kLocks);
  for (int i = 0; i < kLocks; ++i) held.push_back(Mutex(one, "l/" + std::to_string(i)).lock().or_throw());
  const auto threads = testing::count_threads();
  std::vector<std::future<Result<Lock>>> waiting;
  waiting.reserve(kLocks);
  for (int i = 0; i < kLocks; ++i) waiting.push_back(lock_async(Mutex(two, "l/" + std::to_string(i))));
  ASSERT_TRUE(keys_become(client, "l/", std::int64_t{2} * kLocks));
  EXPECT_LT(testing::count_threads(), threads + 10);  // the transport may start a few of its own
  for (const auto& future : waiting) EXPECT_EQ(future.wait_for(0s), std::future_status::timeout);
  held.clear();
  for (auto& future : waiting) EXPECT_TRUE(future.get().or_throw().held());
  EXPECT_TRUE(keys_become(client, "l/", 0));
}

TEST_F(LockAsync, CallbacksAndBlockingCallersExcludeEachOther) {
  struct Shared {
    std::atomic<int> inside{0};
    std::atomic<int> done{0};
    std::atomic<std::int64_t> last{0};
    void use(Result<Lock> lock) {
      ASSERT_TRUE(lock) << to_string(lock.error());
      EXPECT_EQ(++inside, 1);
      EXPECT_LT(last.exchange(number(lock->token())), number(lock->token()));
      --inside;
      ++done;
    }
  };
  const auto shared = std::make_shared<Shared>();
  for (int i = 0; i < 40; ++i)
    nonblocking::lock(Mutex(i % 2 == 0 ? one : two, "l"), {},
                      [shared, caller = std::this_thread::get_id()](Result<Lock> lock) {
                        EXPECT_NE(std::this_thread::get_id(), caller);
                        shared->use(std::move(lock));
                      });
  for (int i = 0; i < 10; ++i) shared->use(Mutex(one, "l").lock());
  EXPECT_TRUE(testing::eventually([&] { return shared->done == 50; }, 60s));
}

TEST_F(LockAsync, GrantsCallersOfOneSessionInOrder) {
  const Mutex mutex(one, "l");
  std::vector<std::future<Result<Lock>>> waiting(10);
  for (auto& future : waiting) future = lock_async(mutex, {.timeout = 60s});
  for (auto& future : waiting) EXPECT_TRUE(future.get());  // out of order, this would time out
}

TEST_F(LockAsync, SharesAmongReadersAndPermits) {
  const SharedMutex mutex(one, "l");
  auto first = lock_shared_async(mutex).get().or_throw();
  auto second = lock_shared_async(mutex).get().or_throw();
  auto writer = lock_async(mutex);
  const Semaphore semaphore(one, "s", 2);
  auto a = acquire_async(semaphore).get().or_throw();
  auto b = acquire_async(semaphore).get().or_throw();
  auto c = acquire_async(semaphore);
  first.unlock().or_throw();
  EXPECT_EQ(writer.wait_for(100ms), std::future_status::timeout);
  EXPECT_EQ(c.wait_for(0s), std::future_status::timeout);
  second.unlock().or_throw();
  b.unlock().or_throw();
  EXPECT_TRUE(writer.get().or_throw().held());
  EXPECT_TRUE(c.get().or_throw().held());
  EXPECT_EQ(acquire_async(Semaphore(one, "s", 0)).get().error().code, Code::kInvalidArgument);
  EXPECT_EQ(acquire_async(Semaphore(one, "s", 3)).get().error().code, Code::kFailedPrecondition);
}

TEST_F(LockAsync, LeavesNoKeyWhenCancelledTimedOutOrDiscarded) {
  auto held = Mutex(one, "l").lock().or_throw();
  const Mutex mutex(two, "l");
  std::stop_source stop;
  auto waiting = lock_async(mutex, {.stop = stop.get_token()});
  ASSERT_TRUE(keys_become(client, "l/", 2));
  stop.request_stop();
  EXPECT_EQ(waiting.get().error().code, Code::kCancelled);
  EXPECT_EQ(lock_async(mutex, {.stop = stop.get_token()}).get().error().code, Code::kCancelled);
  const testing::TimeoutClient other(server);
  const auto wait = [&](const CallOptions& call) { return lock_async(Mutex(other.session(), "l"), call).get(); };
  for (const Error& late : {wait({.timeout = 0ms}).error(), other.time_out(wait)}) {
    EXPECT_EQ(late.code, Code::kDeadlineExceeded);
    EXPECT_EQ(late.outcome, Outcome::kNothingHappened);
  }
  ASSERT_TRUE(keys_become(client, "l/", 1));
  (void)lock_async(mutex);
  ASSERT_TRUE(keys_become(client, "l/", 2));
  held.unlock().or_throw();
  EXPECT_TRUE(keys_become(client, "l/", 0));
}

TEST_F(LockAsync, ContinuesThroughAServerRestart) {
  auto held = Mutex(one, "l").lock().or_throw();
  auto waiting = lock_async(Mutex(two, "l"));
  ASSERT_TRUE(keys_become(client, "l/", 2));
  server.kill();
  server.start();
  held.unlock({.timeout = 30s}).or_throw();
  EXPECT_GT(waiting.get().or_throw().token(), held.token());
}

TEST_F(LockAsync, IsAnsweredHoweverItsSessionOrClientEnds) {
  const auto held = Mutex(one, "l").lock().or_throw();
  enum class End : std::uint8_t { kSession, kClose, kDestroy, kOrphan };
  for (const End end : {End::kSession, End::kClose, End::kDestroy, End::kOrphan}) {
    ASSERT_TRUE(keys_become(client, "l/", 1));
    std::future<Result<Lock>> waiting;
    {
      Client own = server.client();
      Session session = Session::open(own, {.ttl = 5s}).or_throw();
      waiting = lock_async(Mutex(session, "l"));
      ASSERT_TRUE(keys_become(client, "l/", 2));
      if (end == End::kSession) {
        session.close().or_throw();
        waiting.wait();
        EXPECT_TRUE(session.lost().stop_requested());
      }
      if (end == End::kClose) {
        own.close().or_throw();
        EXPECT_EQ(lock_async(Mutex(session, "l")).get().error().code, Code::kFailedPrecondition);
      }
      if (end == End::kOrphan) session.orphan();
    }
    ASSERT_EQ(waiting.wait_for(0s), std::future_status::ready);
    const Code code = waiting.get().error().code;
    EXPECT_TRUE(code == Code::kAborted || (end != End::kSession && code == Code::kFailedPrecondition));
  }
}

}  // namespace
}  // namespace conclave::lock_async_test
