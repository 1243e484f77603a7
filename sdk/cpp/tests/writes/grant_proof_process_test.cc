// The commits of a holder that had to wait. The simulator's scenarios cover the restore itself.
#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <future>
#include <string>
#include <vector>

#include "admin/headerless_call.h"
#include "conclave/cluster_admin.h"
#include "session/lease_requests.h"
#include "support/lost_response.h"
#include "support/test_wait.h"

namespace conclave::grant_proof_test {
namespace {

using namespace std::chrono_literals;

class AfterWaiting : public testing::LostResponse {
 protected:
  const Session& session_of(const Client& user) {
    return sessions.emplace_back(Session::open(user, {.ttl = kTtl}).or_throw());
  }

  // Has the permissions that the manual lists for one side of the shared mutex.
  SharedMutex side(const std::string& kind) {
    const Client user = through_proxy(kind, {may(AuthAccess::kRead, "locks/rw/"), may(AuthAccess::kWrite, "orders/"),
                                             may(AuthAccess::kWrite, "locks/rw/" + kind + "/")});
    return {session_of(user), "locks/rw"};
  }

  Lock behind(Lock first, const std::function<Result<Lock>()>& acquire) const {
    const auto keys = testing::keys_below(root, "locks/");
    auto second = std::async(std::launch::async, acquire);
    EXPECT_TRUE(testing::eventually([&] { return testing::keys_below(root, "locks/") > keys; }));
    first.unlock().or_throw();
    return second.get().or_throw();
  }

  // Stores a marker without its holder's key, which would be `before`, the lease and `after`.
  void leave_marker(const std::string& before, const std::string& after = "") const {
    const std::string key = before + internal::lease_name(session.lease()) + after + "--0";
    (void)root.put(key, "", {.lease = session.lease()}).or_throw();
  }

  void raise_no_space_alarm() const {
    const auto activate = internal::Json::object()
                              .set("action", "ACTIVATE")
                              .set("memberID", std::to_string(ClusterAdmin(root).members().or_throw().front().id))
                              .set("alarm", "NOSPACE");
    internal::headerless_call(root, "/v3/maintenance/alarm", activate, internal::Effect::kOnce, {}, "alarms")
        .or_throw();
  }

  std::deque<Session> sessions;
};

TEST_F(AfterWaiting, EachSideOfASharedMutexPassesAMarkerThatItMayNotDelete) {
  const SharedMutex writer = side("write");
  const SharedMutex reader = side("read");
  leave_marker("locks/rw/read/", "-1");
  leave_marker("locks/rw/write/", "-2");
  const std::vector<std::function<Lock()>> acquisitions{[&] { return writer.lock({.timeout = 30s}).or_throw(); },
                                                        [&] { return reader.lock_shared({.timeout = 30s}).or_throw(); },
                                                        [&] { return writer.try_lock().or_throw().value(); },
                                                        [&] { return reader.try_lock_shared().or_throw().value(); }};
  for (const auto& acquire : acquisitions) {
    Lock lock = acquire();
    EXPECT_FALSE(writer.try_lock().or_throw());
    EXPECT_TRUE(lock.commit(order("1")));
    EXPECT_TRUE(lock.commit_and_unlock(order("1")));
    EXPECT_TRUE(testing::eventually([&] { return testing::keys_below(root, "locks/") == 2; }));
  }
  EXPECT_EQ(stored("1").version, 8);
}

TEST_F(AfterWaiting, AMutexHolderCommitsAlthoughAWitnessWasLeftBehind) {
  leave_marker("locks/m/");
  Lock lock = Mutex(session, "locks/m").lock({.timeout = 30s}).or_throw();
  EXPECT_TRUE(lock.commit(order("1")));
}

TEST_F(AfterWaiting, APermitIsCommittedExactlyOnceAndLeavesNoMarker) {
  const Semaphore semaphore(session, "locks/s", 1);
  const auto acquire = [&] { return semaphore.acquire({.timeout = 30s}); };
  Lock permit = behind(acquire().or_throw(), acquire);
  lose_response_to(base64_encode(permit.key() + "--0"));
  expect_exactly_once(permit, "1");
  (void)permit.unlock();  // its key was deleted
  EXPECT_TRUE(testing::eventually([&] { return testing::keys_below(root, "locks/s/holders/") == 0; }));
}

TEST_F(AfterWaiting, APermitHolderCanFreeSpace) {
  const Semaphore semaphore(session_of(root), "locks/s", 1);
  const auto acquire = [&] { return semaphore.acquire({.timeout = 30s}); };
  (void)root.commit(order("1").then(op::put("orders/2", ""))).or_throw();
  Lock permit = behind(acquire().or_throw(), acquire);
  raise_no_space_alarm();
  EXPECT_EQ(permit.commit(order("3")).error().code, Code::kResourceExhausted);
  EXPECT_TRUE(permit.commit(Txn().then(op::get("orders/1"))));
  EXPECT_TRUE(permit.commit(Txn().then(op::del("orders/1"))));
  EXPECT_TRUE(permit.commit_and_unlock(Txn().then(op::del("orders/2"))));
  EXPECT_EQ(testing::keys_below(root, "orders/"), 0);
  EXPECT_EQ(testing::keys_below(root, "locks/s/holders/"), 0);
}

}  // namespace
}  // namespace conclave::grant_proof_test
