// An operator deletes the key of a held lock, permit, leadership or place in a barrier.
#include <gtest/gtest.h>

#include <algorithm>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "client/core.h"
#include "conclave/conclave.h"
#include "runtime/guarded.h"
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

class LossWarnings : public ::testing::Test {
 protected:
  // Returns the sorted warnings so far that are not about a session. The log is delivered in order, on another thread.
  std::vector<std::string> warnings() {
    internal::Access::core(client).log(LogLevel::kInfo, "end of the test");
    delivered.get_future().wait();
    const internal::MutexGuard lock(mutex);
    std::ranges::sort(lines);
    return lines;
  }

  void note(const LogLine& line) {
    const internal::MutexGuard lock(mutex);
    if (line.level == LogLevel::kWarning && line.text.starts_with("the ")) lines.emplace_back(line.text);
    if (line.text == "end of the test") delivered.set_value();
  }

  std::promise<void> delivered;
  internal::AnnotatedMutex mutex;
  std::vector<std::string> lines CONCLAVE_GUARDED_BY(mutex);
  testing::TestServer server;
  const Client admin = server.client();
  Client client =
      Client::open({.endpoints = {server.endpoint()}, .log = [this](auto& line) { note(line); }}).or_throw();
  Session session = Session::open(client, {.ttl = 600s}).or_throw();
};

TEST_F(LossWarnings, NameEachDeletedKeyOnceHoweverItIsNoticed) {
  Lock watched = Mutex(session, "held/a").lock().or_throw();
  Leadership committing = Election(session, "held/b").campaign("v").or_throw();
  Lock unlocking = Semaphore(session, "held/c", 1).acquire().or_throw();
  MultiLock finishing = MultiMutex(session, {"held/d", "held/e"}).lock().or_throw();
  admin.del("held/", {.prefix = true}).or_throw();
  EXPECT_FALSE(committing.commit(Txn()));
  EXPECT_FALSE(committing.resign());
  EXPECT_FALSE(unlocking.unlock());
  EXPECT_FALSE(finishing.commit_and_unlock(Txn()));
  ASSERT_TRUE(eventually([&] { return watched.lost().stop_requested(); }));
  EXPECT_FALSE(watched.unlock());
  EXPECT_EQ(warnings(), (std::vector<std::string>{R"(the leadership "held/b" was lost: its key was removed)",
                                                  R"(the lock "held/a" was lost: its key was removed)",
                                                  R"(the lock "held/d", "held/e" was lost: its key was removed)",
                                                  R"(the permit "held/c" was lost: its key was removed)"}));
}

TEST_F(LossWarnings, NameEachHoldOfARevokedLeaseOnce) {
  const Lock lock = Mutex(session, "a").lock().or_throw();
  const Leadership leadership = Election(session, "b").campaign("v").or_throw();
  revoke_lease(admin, session.lease()).or_throw();
  ASSERT_TRUE(eventually([&] { return session.lost().stop_requested(); }));
  ASSERT_TRUE(eventually([&] { return lock.lost().stop_requested() && leadership.lost().stop_requested(); }));
  const auto logged = warnings();
  ASSERT_EQ(logged.size(), 2U);
  EXPECT_TRUE(logged[0].starts_with(R"(the leadership "b" was lost: )")) << logged[0];
  EXPECT_TRUE(logged[1].starts_with(R"(the lock "a" was lost: )")) << logged[1];
}

TEST_F(LossWarnings, OmitWhatTheProgramEndsItself) {
  Mutex(session, "a").lock().or_throw().unlock().or_throw();
  Mutex(session, "a").lock().or_throw().commit_and_unlock(Txn()).or_throw();
  Lock released = Mutex(session, "a").lock().or_throw();
  released.unlock().or_throw();
  EXPECT_FALSE(released.commit(Txn()));
  Lock closed = Mutex(session, "b").lock().or_throw();
  session.close().or_throw();
  EXPECT_FALSE(closed.unlock());
  EXPECT_EQ(warnings(), std::vector<std::string>());
}

using LossWarningsInFallback = testing::InFallback<LossWarnings>;

TEST_F(LossWarningsInFallback, OmitTheRemovalOfAWitness) {
  Mutex(session, "a").lock().or_throw().commit_and_unlock(Txn().then(op::del("k"))).or_throw();
  EXPECT_EQ(warnings(), std::vector<std::string>());
}

}  // namespace
}  // namespace conclave::ownership_test
