// A stop callback that blocks on one lost() token delays no other token.
#include <gtest/gtest.h>

#include <atomic>
#include <deque>
#include <future>
#include <list>
#include <string>
#include <vector>

#include "conclave/conclave.h"
#include "conclave_c/conclave.h"
#include "runtime/firing.h"
#include "runtime/wait_for_stop.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::blocked_lost_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;

// Callbacks that block until release() or the end of this object.
class BlockingCallbacks {
 public:
  BlockingCallbacks() = default;
  ~BlockingCallbacks() { release(); }
  BlockingCallbacks(const BlockingCallbacks&) = delete;
  BlockingCallbacks& operator=(const BlockingCallbacks&) = delete;

  void add(const std::stop_token& lost) {
    callbacks_.emplace_back(lost, [this] { block(); });
  }
  void block() {
    ++entered_;
    internal::wait_for_stop(released_.get_token());
  }
  void release() { released_.request_stop(); }
  std::size_t entered() const { return entered_; }
  bool reach(std::size_t count) const {
    return eventually([&] { return entered_ == count; });
  }

 private:
  std::atomic<std::size_t> entered_{0};
  std::stop_source released_;
  std::list<std::stop_callback<std::function<void()>>> callbacks_;
};

class BlockedLost : public ::testing::Test {
 protected:
  const testing::TestServer server;
  const Client client = server.client();
  const Session session = Session::open(client, {.ttl = 2s}).or_throw();
};

TEST_F(BlockedLost, DoesNotDelayAnotherDeletedKey) {
  const Lock a = Mutex(session, "a").lock().or_throw();
  const Lock b = Mutex(session, "b").lock().or_throw();
  BlockingCallbacks callbacks;
  callbacks.add(a.lost());
  (void)client.del(a.key()).or_throw();
  ASSERT_TRUE(callbacks.reach(1));
  (void)client.del(b.key()).or_throw();
  EXPECT_TRUE(eventually([&] { return b.lost().stop_requested(); }));
}

TEST_F(BlockedLost, DoesNotDelayTheRestOfALostSession) {
  const Session other = Session::open(client).or_throw();
  const Lock contended = Mutex(other, "contended").lock().or_throw();
  const Lock lock = Mutex(session, "lock").lock().or_throw();
  const Lock shared = SharedMutex(session, "shared").lock_shared().or_throw();
  const auto permit = Semaphore(session, "permits", 2).acquire().or_throw();
  const Leadership leadership = Election(session, "election").campaign("me").or_throw();
  const Presence presence = DoubleBarrier(session, "barrier", 1).enter().or_throw();
  auto waiter = std::async(std::launch::async, [&] { return Mutex(session, "contended").lock({.timeout = 60s}); });
  ASSERT_TRUE(testing::keys_become(client, "contended/", 2));

  BlockingCallbacks callbacks;
  for (const std::stop_token& lost :
       {lock.lost(), shared.lost(), permit.lost(), leadership.lost(), presence.lost(), session.lost(), other.lost()})
    callbacks.add(lost);
  testing::revoke(client, session.lease());
  EXPECT_TRUE(callbacks.reach(6)) << callbacks.entered();
  ASSERT_EQ(waiter.wait_for(10s), std::future_status::ready);
  const auto aborted = waiter.get();
  ASSERT_FALSE(aborted);
  EXPECT_EQ(aborted.error().code, Code::kAborted);

  testing::revoke(client, other.lease());
  EXPECT_TRUE(callbacks.reach(7)) << callbacks.entered();
  EXPECT_TRUE(eventually([&] { return contended.lost().stop_requested(); }));
}

TEST_F(BlockedLost, DoesNotDelayAnotherLockInC) {
  conclave_client_options options = CONCLAVE_CLIENT_OPTIONS_INIT;
  options.endpoints = {server.endpoint().data(), server.endpoint().size()};
  conclave_client* c_client = nullptr;
  conclave_session* c_session = nullptr;
  ASSERT_EQ(conclave_client_open(&options, &c_client, nullptr), CONCLAVE_OK);
  ASSERT_EQ(conclave_session_open(c_client, nullptr, &c_session, nullptr), CONCLAVE_OK);
  BlockingCallbacks callbacks;
  std::vector<conclave_lock*> locks;
  for (const char* name : {"a", "b"}) {
    ASSERT_EQ(conclave_mutex_lock(c_session, {name, 1}, -1, nullptr, &locks.emplace_back(), nullptr), CONCLAVE_OK);
    conclave_lock_on_lost(
        locks.back(), [](void* user) { static_cast<BlockingCallbacks*>(user)->block(); }, &callbacks);
  }
  EXPECT_EQ(conclave_session_close(c_session, -1, nullptr), CONCLAVE_OK);
  EXPECT_TRUE(callbacks.reach(2)) << callbacks.entered();
  callbacks.release();
  for (conclave_lock* lock : locks) conclave_lock_free(lock);
  conclave_session_free(c_session);
  conclave_client_free(c_client);
}

TEST(FiringThreads, AreLimitedAndFireInOrder) {
  internal::ThreadFiring firing;
  const std::deque<std::stop_source> sources(internal::kFiringThreadsMax + 1);
  BlockingCallbacks callbacks;
  for (const std::stop_source& source : sources) callbacks.add(source.get_token());
  for (const std::stop_source& source : sources) firing.fire(source);
  EXPECT_TRUE(eventually(
      [&] {
        for (std::size_t i = 1; i < sources.size(); ++i)
          EXPECT_TRUE(!sources[i].stop_requested() || sources[i - 1].stop_requested()) << i;
        return callbacks.entered() == internal::kFiringThreadsMax;
      },
      60s));
  EXPECT_FALSE(eventually([&] { return sources.back().stop_requested(); }, 50ms));
  callbacks.release();
  EXPECT_TRUE(callbacks.reach(sources.size()));
}

}  // namespace
}  // namespace conclave::blocked_lost_test
