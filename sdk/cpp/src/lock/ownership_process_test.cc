// An operator deletes the key of a held lock, permit, leadership or place in a barrier.
#include <gtest/gtest.h>

#include <thread>

#include "conclave/conclave.h"
#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::ownership_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;

class DeletedKey : public ::testing::Test {
 protected:
  // Stalls the session's periodic key check, so that only a watch can notice a deletion.
  DeletedKey() { proxy.swallow("/v3/lease/timetolive"); }

  void delete_keys() { ASSERT_GT(admin.del("held/", {.prefix = true}).or_throw().deleted, 0); }

  template <class Held>
  void expect_loss(const char* kind, const Held& held) {
    SCOPED_TRACE(kind);
    EXPECT_TRUE(held.held());
    EXPECT_FALSE(held.lost().stop_requested());
    delete_keys();
    EXPECT_TRUE(eventually([&] { return held.lost().stop_requested(); }));
    EXPECT_FALSE(held.held());
  }

  testing::TestServer server;
  testing::TestProxy proxy{server.port()};
  const Client admin = server.client();
  const Client client = Client::open({.endpoints = {proxy.endpoint()}, .call_timeout = 1h}).or_throw();
  const Session session = Session::open(client, {.ttl = 600s}).or_throw();
};

TEST_F(DeletedKey, EndsEveryKindOfHoldAndNothingElse) {
  const Lock other = Mutex(session, "other").lock().or_throw();
  expect_loss("mutex", Mutex(session, "held/a").lock().or_throw());
  expect_loss("try_lock", Mutex(session, "held/b").try_lock().or_throw().value());
  expect_loss("writer", SharedMutex(session, "held/c").lock().or_throw());
  expect_loss("reader", SharedMutex(session, "held/d").lock_shared().or_throw());
  expect_loss("permit", Semaphore(session, "held/e", 2).acquire().or_throw());
  expect_loss("leadership", Election(session, "held/f").campaign("v").or_throw());
  expect_loss("presence", DoubleBarrier(session, "held/g", 1).enter().or_throw());
  EXPECT_TRUE(other.held());
  EXPECT_FALSE(other.lost().stop_requested());
  EXPECT_TRUE(session.held());
}

TEST_F(DeletedKey, EndsALongHold) {
  const Lock lock = Mutex(session, "held/a").lock().or_throw();
  std::this_thread::sleep_for(600ms);
  expect_loss("mutex", lock);
}

TEST_F(DeletedKey, IsDetectedAfterACompaction) {
  const Lock lock = Mutex(session, "held/a").lock().or_throw();
  delete_keys();
  (void)admin.compact(admin.put("k", "v").or_throw().revision).or_throw();
  EXPECT_TRUE(eventually([&] { return lock.lost().stop_requested(); }));
}

TEST_F(DeletedKey, IsVisibleAsSoonAsACallReportsIt) {
  const Lock lock = Mutex(session, "held/a").lock().or_throw();
  Leadership leadership = Election(session, "held/b").campaign("v").or_throw();
  delete_keys();
  EXPECT_FALSE(lock.commit(Txn()));
  EXPECT_FALSE(lock.held());
  EXPECT_FALSE(leadership.proclaim("w"));
  EXPECT_FALSE(leadership.held());
}

TEST_F(DeletedKey, UnlockingIsNoLoss) {
  Lock lock = Mutex(session, "held/a").lock().or_throw();
  std::this_thread::sleep_for(500ms);
  EXPECT_TRUE(lock.unlock());
  EXPECT_FALSE(eventually([&] { return lock.lost().stop_requested(); }, 200ms));
}

}  // namespace
}  // namespace conclave::ownership_test
