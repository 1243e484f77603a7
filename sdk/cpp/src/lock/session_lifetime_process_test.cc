// Locks that outlive every copy of their Session.
#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <optional>

#include "client/core.h"
#include "conclave/conclave.h"
#include "conclave/nonblocking.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::session_lifetime_test {
namespace {

using namespace std::chrono_literals;

class LocalSession : public ::testing::Test {
 protected:
  // Returns what `make` has made from a session that no longer has a copy.
  auto from_local_session(const auto& make, SessionOptions options = {.ttl = 600s}) {
    const Session session = Session::open(client, std::move(options)).or_throw();
    client.put("marker", "", {.lease = session.lease()}).or_throw();
    return make(session);
  }

  void expect_held_until_destroyed(const char* kind, const auto& make) {
    SCOPED_TRACE(kind);
    {
      const auto held = from_local_session(make);
      EXPECT_TRUE(held.held());
      EXPECT_FALSE(held.lost().stop_requested());
    }
    EXPECT_TRUE(testing::keys_become(client, "marker", 0));
  }

  testing::TestServer server;
  const Client client = server.client();
};

TEST_F(LocalSession, LivesAsLongAsEveryKindOfHold) {
  expect_held_until_destroyed("mutex", [](auto& s) { return Mutex(s, "a").lock().or_throw(); });
  expect_held_until_destroyed("try_lock", [](auto& s) { return Mutex(s, "b").try_lock().or_throw().value(); });
  expect_held_until_destroyed("future", [](auto& s) { return lock_async(Mutex(s, "c")).get().or_throw(); });
  expect_held_until_destroyed("reader", [](auto& s) { return SharedMutex(s, "d").lock_shared().or_throw(); });
  expect_held_until_destroyed("permit", [](auto& s) { return Semaphore(s, "e", 2).acquire().or_throw(); });
  expect_held_until_destroyed("several", [](auto& s) { return MultiMutex(s, {"f", "g"}).lock().or_throw(); });
  expect_held_until_destroyed("leadership", [](auto& s) { return Election(s, "h").campaign("v").or_throw(); });
  expect_held_until_destroyed("presence", [](auto& s) { return DoubleBarrier(s, "i", 1).enter().or_throw(); });
}

TEST_F(LocalSession, EndsItsWaitsWithItsLastCopyEvenIfALockRemains) {
  std::future<Result<Lock>> waiting;
  std::promise<Result<Presence>> entering;
  const Lock lock = from_local_session([&](auto& s) {
    Lock first = Mutex(s, "a").lock().or_throw();
    waiting = lock_async(Mutex(s, "a"));
    nonblocking::enter(DoubleBarrier(s, "c", 2), {},
                       [&entering](Result<Presence> result) { entering.set_value(std::move(result)); });
    EXPECT_TRUE(testing::keys_become(client, "c/", 1));
    return first;
  });
  EXPECT_EQ(waiting.get().error().code, Code::kAborted);
  EXPECT_EQ(entering.get_future().get().error().code, Code::kAborted);
  EXPECT_TRUE(testing::keys_become(client, "c/", 0));
  EXPECT_TRUE(lock.held());
}

TEST_F(LocalSession, LivesUntilACommitInFlightHasEnded) {
  std::promise<Result<TxnResult>> done;
  {
    const Lock lock = from_local_session([](auto& s) { return Mutex(s, "a").lock().or_throw(); });
    nonblocking::commit(lock, Txn().then(op::put("k", "v")), {},
                        [&done](Result<TxnResult> result) { done.set_value(std::move(result)); });
  }
  EXPECT_TRUE(done.get_future().get());
  EXPECT_TRUE(testing::keys_become(client, "marker", 0));
}

TEST_F(LocalSession, EndsWithItsClientDespiteAPendingCall) {
  std::optional<Presence> staying;
  {
    const Client own = server.client();
    internal::Access::core(own).tuning().farewell = 1h;
    const Session session = Session::open(own, {.ttl = 600s}).or_throw();
    client.put("marker", "", {.lease = session.lease()}).or_throw();
    auto other = std::async(std::launch::async, [this] {
      const Session partner = Session::open(client, {.ttl = 600s}).or_throw();
      return DoubleBarrier(partner, "b", 2).enter().or_throw();
    });
    Presence inside = DoubleBarrier(session, "b", 2).enter().or_throw();
    staying = other.get();
    nonblocking::leave(inside, {}, [](const Status& /*unused*/) {});
  }
  EXPECT_TRUE(testing::keys_become(client, "marker", 0));
}

TEST_F(LocalSession, DestroysOnStateWithItsLastCopy) {
  const auto captured = std::make_shared<int>();
  const Lock lock = from_local_session([](auto& s) { return Mutex(s, "a").lock().or_throw(); },
                                       {.ttl = 600s, .on_state = [captured](SessionState, const std::string&) {}});
  EXPECT_EQ(captured.use_count(), 1);
  EXPECT_TRUE(lock.held());
}

TEST_F(LocalSession, EndsWhenItOrItsClientIsClosed) {
  Session session = Session::open(client).or_throw();
  const Lock first = Mutex(session, "a").lock().or_throw();
  session.close().or_throw();
  EXPECT_FALSE(first.held());

  Client own = server.client();
  const Lock second = [&own] {
    const Session local = Session::open(own, {.ttl = 600s}).or_throw();
    return Mutex(local, "a").lock().or_throw();
  }();
  own.close().or_throw();
  EXPECT_FALSE(second.held());
  EXPECT_EQ(testing::keys_below(client, "a/"), 0);
}

}  // namespace
}  // namespace conclave::session_lifetime_test
