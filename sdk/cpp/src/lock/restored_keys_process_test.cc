// A restore that the client cannot detect: the cluster ID is the same, and the revision is not lower.
#include <gtest/gtest.h>

#include <future>
#include <vector>

#include "conclave/conclave.h"
#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::restored_keys_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;

class RestoredKeys : public ::testing::Test {
 protected:
  Session open_session() const {
    const auto client = Client::open({.endpoints = {proxy.endpoint()}, .key_prefix = "app/"}).or_throw();
    return Session::open(client, {.ttl = 600s}).or_throw();
  }

  std::int64_t count(const std::string& prefix) const {
    return server.client().range({.key = "app/" + prefix, .prefix = true}).or_throw().count;
  }

  void back_up() {
    server.kill();
    server.back_up();
    server.start();
  }

  void restore() {
    const Revision seen = server.client().put("filler", "").or_throw().revision;
    proxy.black_hole(true);
    server.kill();
    server.restore();
    server.start();
    const Client direct = server.client();
    while (direct.put("filler", "").or_throw().revision <= seen) continue;
    proxy.black_hole(false);
  }

  static std::vector<Lock> lock_every_kind(const Session& session) {
    std::vector<Lock> locks;
    locks.push_back(Mutex(session, "held/mutex").lock().or_throw());
    locks.push_back(SharedMutex(session, "held/writer").lock().or_throw());
    locks.push_back(SharedMutex(session, "held/reader").lock_shared().or_throw());
    locks.push_back(acquire_async(Semaphore(session, "held/permit", 1)).get().or_throw());
    return locks;
  }

  testing::TestServer server;
  testing::TestProxy proxy{server.port()};
  const Session a = open_session();
  const Session b = open_session();
  const CallOptions patient{.timeout = 30s};
};

TEST_F(RestoredKeys, AFormerHolderQueuesBehindTheCurrentOne) {
  std::vector<Lock> locks;
  std::vector<std::future<Result<Lock>>> waiters;
  for (const char* name : {"l/wait", "l/try"}) {
    locks.push_back(Mutex(a, name).lock().or_throw());
    waiters.push_back(lock_async(Mutex(b, name), patient));
  }
  ASSERT_TRUE(eventually([&] { return count("l/") == 4; }));
  back_up();
  for (std::size_t i = 0; i < locks.size(); ++i) {
    locks[i].unlock(patient).or_throw();
    locks[i] = waiters[i].get().or_throw();
  }
  restore();

  EXPECT_FALSE(Mutex(a, "l/try").try_lock(patient).or_throw().has_value());
  auto again = lock_async(Mutex(a, "l/wait"), patient);
  EXPECT_EQ(again.wait_for(300ms), std::future_status::timeout);
  EXPECT_TRUE(locks[0].held());
  locks[0].unlock(patient).or_throw();
  EXPECT_GT(again.get().or_throw().token(), locks[0].token());
}

TEST_F(RestoredKeys, ANewHoldGetsANewToken) {
  Lock lock = Mutex(a, "lock").lock().or_throw();
  Lock tried = Mutex(a, "try").lock().or_throw();
  Leadership term = Election(a, "election").campaign("old").or_throw();
  back_up();
  lock.unlock(patient).or_throw();
  tried.unlock(patient).or_throw();
  term.resign(patient).or_throw();
  restore();

  EXPECT_GT(Mutex(a, "lock").lock(patient).or_throw().token(), term.token());
  EXPECT_GT(Mutex(a, "try").try_lock(patient).or_throw().value().token(), term.token());
  const Leadership next = Election(a, "election").campaign("new", patient).or_throw();
  EXPECT_GT(next.token(), term.token());
  EXPECT_EQ(server.client().range({.key = "app/" + next.key()}).or_throw().kvs.at(0).value, "new");
}

TEST_F(RestoredKeys, AnIdleSessionDeletesWhatItReleasedAndNothingElse) {
  const Lock kept = Mutex(a, "a-kept").lock().or_throw();
  const std::string lookalike = "a-data" + kept.key().substr(kept.key().find('/'));
  (void)server.client().put("app/" + lookalike, "mine", {.lease = a.lease()}).or_throw();
  {
    const auto locks = lock_every_kind(a);
    const Leadership term = Election(a, "held/election").campaign("v").or_throw();
    const Presence presence = DoubleBarrier(a, "held/barrier", 1).enter().or_throw();
    back_up();
  }
  const auto all_released = [&] { return count("held/") == 2; };  // the semaphore's limit and the barrier's ready key
  ASSERT_TRUE(eventually(all_released, 30s));
  restore();

  EXPECT_TRUE(eventually(all_released, 30s));
  EXPECT_EQ(count("a-"), 2);  // keys are checked in order
  EXPECT_TRUE(kept.held());
}

TEST_F(RestoredKeys, HoldersAndWaitersNoticeThatTheirKeysAreGone) {
  Lock earlier = Mutex(a, "held/mutex").lock().or_throw();  // comes back under the key of a later hold
  const Lock kept = Mutex(a, "kept").lock().or_throw();
  back_up();
  earlier.unlock(patient).or_throw();
  const auto locks = lock_every_kind(a);
  const Leadership term = Election(a, "held/election").campaign("v").or_throw();
  auto pending = lock_async(Mutex(b, "kept"), patient);
  auto blocked = std::async([&] { return Semaphore(b, "held/permit", 1).acquire(patient); });
  auto entering = std::async([&] { return DoubleBarrier(b, "barrier", 2).enter(patient); });
  ASSERT_TRUE(eventually([&] { return count("kept/") + count("held/permit/holders/") + count("barrier/") == 5; }));
  ASSERT_EQ(pending.wait_for(500ms), std::future_status::timeout);
  restore();

  const auto aborted = [](const auto& result) { return !result && result.error().code == Code::kAborted; };
  EXPECT_TRUE(aborted(pending.get()));
  EXPECT_TRUE(aborted(blocked.get()));
  EXPECT_TRUE(aborted(entering.get()));
  ASSERT_TRUE(eventually([&] { return term.lost().stop_requested(); }, 30s));
  for (const Lock& lock : locks) {
    EXPECT_TRUE(eventually([&] { return lock.lost().stop_requested(); }, 30s)) << lock.key();
    EXPECT_FALSE(lock.held());
  }
  EXPECT_TRUE(eventually([&] { return count("held/") == 0; }, 30s));
  EXPECT_TRUE(kept.held());
}

TEST_F(RestoredKeys, TheResponseThatRevealsARestoreGrantsNoLock) {
  back_up();
  for (int i = 0; i < 3; ++i) Mutex(a, "lock").lock().or_throw().unlock().or_throw();
  server.kill();
  server.restore();
  server.start();
  EXPECT_FALSE(Mutex(a, "lock").lock(patient));
  EXPECT_FALSE(a.held());
}

}  // namespace
}  // namespace conclave::restored_keys_test
