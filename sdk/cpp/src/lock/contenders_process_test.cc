#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <future>
#include <string>
#include <vector>

#include "conclave/conclave.h"
#include "conclave/lock_list.h"
#include "conclave/nonblocking.h"
#include "support/test_server.h"
#include "support/test_timeout.h"
#include "support/test_wait.h"

namespace conclave::contenders_process_test {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using testing::keys_become;

class Contenders : public ::testing::Test {
 protected:
  Session session() const { return Session::open(client, {.ttl = 60s}).or_throw(); }

  testing::TestServer server;
  const Client client = server.client();
  const Session one = session();
  const Session two = session();
};
using DataKeyBelowLock = Contenders;
using ReleaseInBackground = Contenders;

// One letter per contender: R for a reader, else W; lower case if it waits.
std::string summary(const std::vector<Contender>& all) {
  std::string text;
  for (const Contender& c : all) text += (c.shared ? "rR" : "wW")[c.holds ? 1 : 0];
  return text;
}

// `etcdctl lock`, which holds the lock until it is terminated.
class EtcdctlLock {
 public:
  EtcdctlLock(const std::string& endpoint, std::string name, const std::string& marker) {
    // With the lock, it stores `marker` and then waits for that key's deletion.
    const std::string etcdctl = "etcdctl --endpoints=" + endpoint;
    std::array<std::string, 8> words{"etcdctl",
                                     "--endpoints=" + endpoint,
                                     "lock",
                                     std::move(name),
                                     "--",
                                     "sh",
                                     "-c",
                                     etcdctl + " put " + marker + " x >/dev/null; while [ -n \"$(" + etcdctl + " get " +
                                         marker + ")\" ]; do sleep 0.05; done"};
    std::vector<char*> argv;
    argv.reserve(words.size() + 1);
    for (std::string& word : words) argv.push_back(word.data());
    argv.push_back(nullptr);
    EXPECT_EQ(::posix_spawnp(&process_, "etcdctl", nullptr, nullptr, argv.data(), environ), 0) << "etcdctl is needed";
  }
  ~EtcdctlLock() {
    if (process_ <= 0) return;
    ::kill(process_, SIGKILL);
    ::waitpid(process_, nullptr, 0);
  }
  EtcdctlLock(const EtcdctlLock&) = delete;
  EtcdctlLock& operator=(const EtcdctlLock&) = delete;

 private:
  pid_t process_ = -1;
};

TEST_F(Contenders, OfAMutexAreItsHolderAndWaiters) {
  const Mutex mutex(one, "l");
  EXPECT_TRUE(mutex.contenders().or_throw().empty());
  const auto before = std::chrono::system_clock::now() - 1s;
  auto held = mutex.lock().or_throw();
  auto waiting = lock_async(Mutex(two, "l"));
  ASSERT_TRUE(keys_become(client, "l/", 2));
  const auto all = mutex.contenders().or_throw();
  ASSERT_EQ(summary(all), "Ww");
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  EXPECT_EQ(all[0].host, host.data());
  EXPECT_EQ(all[0].pid, ::getpid());
  EXPECT_EQ(all[0].key, held.key());
  EXPECT_EQ(all[0].token, held.token());
  EXPECT_TRUE(before < all[0].since && all[0].since <= all[1].since &&
              all[1].since <= std::chrono::system_clock::now());
  EXPECT_EQ(all[1].lease, two.lease());
  held.unlock().or_throw();
  EXPECT_EQ(waiting.get().or_throw().token(), all[1].token);
}

TEST_F(Contenders, OfSharedLocksMayHoldTogether) {
  const SharedMutex mutex(one, "l");
  const auto first = mutex.lock_shared().or_throw();
  const auto second = mutex.lock_shared().or_throw();
  const auto writer = lock_async(mutex);
  ASSERT_TRUE(keys_become(client, "l/", 3));
  const auto reader = lock_shared_async(mutex);
  ASSERT_TRUE(keys_become(client, "l/", 4));
  EXPECT_EQ(summary(mutex.contenders().or_throw()), "RRwr");

  const Semaphore semaphore(one, "s", 2);
  const auto a = semaphore.acquire().or_throw();
  const auto b = semaphore.acquire().or_throw();
  const auto c = acquire_async(semaphore);
  ASSERT_TRUE(keys_become(client, "s/holders/", 3));
  EXPECT_EQ(summary(semaphore.contenders().or_throw()), "WWw");
}

TEST_F(Contenders, AreListedByPrefixWithoutASession) {
  const auto held = Mutex(one, "l/m").lock().or_throw();
  const auto waiting = lock_async(Mutex(two, "l/m"));
  const auto first = SharedMutex(one, "l/rw").lock_shared().or_throw();
  const auto second = SharedMutex(two, "l/rw").lock_shared().or_throw();
  const auto writer = lock_async(SharedMutex(one, "l/rw"));
  const auto permit = Semaphore(one, "l/s", 2).acquire().or_throw();
  const auto other_permit = Semaphore(two, "l/s", 2).acquire().or_throw();
  const auto no_permit = acquire_async(Semaphore(two, "l/s", 2));
  const auto outside = Mutex(one, "m").lock().or_throw();
  ASSERT_TRUE(keys_become(client, "l/", 9));  // with the semaphore's limit
  for (int page = 0; page < 11; ++page) {     // data keys push the locks to a later page
    Txn data;
    for (int i = 0; i < 100; ++i) data.then(op::put("l/a/" + std::to_string(page * 100 + i), ""));
    client.commit(data).or_throw();
  }

  const auto locks = list_locks(client, "l/").or_throw();
  ASSERT_EQ(locks.size(), 3U);
  EXPECT_EQ(locks[0].name + locks[1].name + locks[2].name, "l/ml/rwl/s");
  EXPECT_EQ(locks[0].contenders, Mutex(one, "l/m").contenders().or_throw());
  EXPECT_EQ(summary(locks[0].contenders) + summary(locks[1].contenders) + summary(locks[2].contenders), "WwRRwWWw");
  EXPECT_EQ(locks[1].kind, LockKind::kSharedMutex);
  EXPECT_EQ(locks[2].kind, LockKind::kSemaphore);
  EXPECT_EQ(list_locks(client, "").or_throw().size(), 4U);
  EXPECT_EQ(list_locks(client, "l/m/").or_throw().size(), 1U);
  EXPECT_TRUE(list_locks(client, "l/rw/write").or_throw().empty());
  EXPECT_TRUE(locks[0].values.empty());
  const auto leader = Election(two, "e").campaign("first").or_throw();
  nonblocking::campaign(Election(one, "e"), "second", {}, [](const Result<Leadership>& /*unused*/) {});
  ASSERT_TRUE(keys_become(client, "e/", 2));
  const LockQueue election = list_locks(client, "e/").or_throw().at(0);
  EXPECT_EQ(election.values.at(election.contenders.at(0).token), "first");
  EXPECT_EQ(election.values.at(election.contenders.at(1).token), "second");
}

TEST_F(Contenders, AreListedByTheFormOfTheirKeys) {
  std::vector<Lock> held;
  for (const char* name : {"report/holders", "report/read", "report/write"})
    held.push_back(Mutex(one, name).lock().or_throw());
  client.put("shared/read/1772366400123456789", "", {.lease = one.lease()}).or_throw();  // etcd's Go RWMutex
  for (const char* key : {"workers/1", "workers/a-1", "workers/read/1", "workers/holders/1"})
    client.put(key, "idle", {.lease = one.lease()}).or_throw();
  const auto inside = DoubleBarrier(one, "barrier", 1).enter().or_throw();

  std::string listed;
  for (const LockQueue& lock : list_locks(client, "").or_throw())
    listed += lock.name + (lock.kind == LockKind::kMutex ? " mutex " : " other ") + summary(lock.contenders) + "; ";
  EXPECT_EQ(listed, "report/holders mutex W; report/read mutex W; report/write mutex W; shared other R; ");
}

TEST_F(Contenders, ASemaphoresTimeoutNamesTheHolderAndNotReentrance) {
  const testing::TimeoutClient waiter(server);
  const Semaphore semaphore(waiter.session(), "s", 1);
  const auto held = semaphore.acquire().or_throw();
  const Error late = waiter.time_out([&](const CallOptions& call) { return semaphore.acquire(call); });
  EXPECT_THAT(late.message, HasSubstr("timed out waiting for a permit of \"s\": the oldest permit is held by "));
  EXPECT_TRUE(late.message.ends_with("(key \"" + held.key() + "\")")) << late.message;
}

TEST_F(Contenders, ExcludeEtcdctlInBothDirections) {
  const Mutex mutex(one, "l");
  auto held = mutex.lock().or_throw();
  const EtcdctlLock other(server.endpoint(), "l", "inside");
  ASSERT_TRUE(keys_become(client, "l/", 2));
  EXPECT_EQ(summary(mutex.contenders().or_throw()), "Ww");
  EXPECT_EQ(
      Watch::open(client, {.key = "inside", .from = Revision{1}}).or_throw().next({.timeout = 500ms}).error().code,
      Code::kDeadlineExceeded);
  held.unlock().or_throw();
  ASSERT_TRUE(keys_become(client, "inside", 1));

  const auto all = mutex.contenders().or_throw();
  ASSERT_EQ(summary(all), "W");
  EXPECT_TRUE(all[0].host.empty() && all[0].pid == 0 && !all[0].since);
  EXPECT_FALSE(mutex.try_lock().or_throw());
  EXPECT_EQ(mutex.lock({.timeout = 1s}).error().message,
            "timed out waiting for the lock \"l\": held by an unidentified client (key \"" + all[0].key + "\")");
  auto waiting = lock_async(mutex);
  const Revision released = client.del("inside").or_throw().revision;
  const auto lock = waiting.get().or_throw();
  EXPECT_GT(number(lock.token()), number(all[0].token));
  EXPECT_GT(client.range({.key = "l/", .prefix = true}).or_throw().revision, released);
  EXPECT_FALSE(client.get(all[0].key).or_throw());
}

TEST_F(DataKeyBelowLock, FailsEveryKindOfWait) {
  const auto expect_blocked = [](const auto& result, const std::string& key) {
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().code, Code::kFailedPrecondition);
    EXPECT_THAT(result.error().message, HasSubstr("is blocked by the data key \"" + key + "\""));
  };
  (void)client.put("orders/42/state", "new").or_throw();
  (void)put_with_ttl(client, "orders/43/state", "new", 60s).or_throw();
  for (const std::string name : {"orders/42", "orders/43"}) {
    const std::string key = name + "/state";
    expect_blocked(Mutex(one, name).lock(), key);
    expect_blocked(Mutex(one, name).try_lock(), key);
    expect_blocked(Mutex(one, name).contenders(), key);
    expect_blocked(lock_async(Mutex(one, name)).get(), key);
    expect_blocked(SharedMutex(one, name).lock(), key);
    expect_blocked(Election(one, name).campaign("me"), key);
    expect_blocked(Election(one, name).leader(), key);
    EXPECT_TRUE(keys_become(client, name + "/", 1));
    EXPECT_EQ(client.get(key).or_throw()->value, "new");
  }
  (void)client.put("s/holders/note", "x").or_throw();
  expect_blocked(Semaphore(one, "s", 1).acquire(), "s/holders/note");
  expect_blocked(Semaphore(one, "s", 1).try_acquire(), "s/holders/note");
}

TEST_F(DataKeyBelowLock, FailsAWaiterOnlyIfTheHolderLeavesItBehind) {
  for (const bool cleans_up : {true, false}) {
    const std::string name = cleans_up ? "a" : "b";
    auto held = Mutex(one, name).lock().or_throw();
    (void)client.put(name + "/progress", "1").or_throw();
    auto waiting = lock_async(Mutex(two, name));
    ASSERT_TRUE(keys_become(client, name + "/", 3));
    EXPECT_EQ(waiting.wait_for(100ms), std::future_status::timeout);
    if (cleans_up) (void)client.del(name + "/progress").or_throw();
    held.unlock().or_throw();
    EXPECT_EQ(waiting.get().has_value(), cleans_up);
  }
}

// Each Lock below is a temporary, so its destructor starts the release.
TEST_F(ReleaseInBackground, PrecedesTheNextTry) {
  for (int i = 0; i < 8; ++i) {
    const Session& session = i % 4 < 2 ? one : two;
    ASSERT_TRUE(Mutex(session, "m").try_lock().or_throw()) << i;
    ASSERT_TRUE(SharedMutex(session, "r").try_lock().or_throw()) << i;
    ASSERT_TRUE(SharedMutex(session, "r").try_lock_shared().or_throw()) << i;
    ASSERT_TRUE(Semaphore(session, "s", 1).try_acquire().or_throw()) << i;
    ASSERT_TRUE(Semaphore(session, "s", 1).try_acquire().or_throw()) << i;
    ASSERT_TRUE(Mutex(session, "m").lock());
    ASSERT_TRUE(Mutex(session, "m").try_lock().or_throw()) << i;
    ASSERT_TRUE(Mutex(session, "m").contenders().or_throw().empty()) << i;
    ASSERT_TRUE(Election(session, "e").campaign("me"));
    ASSERT_FALSE(Election(one, "e").leader().or_throw()) << i;
    ASSERT_TRUE(DoubleBarrier(session, "b", 1).enter());
    ASSERT_TRUE(DoubleBarrier(session, "b", 1).enter());
  }
}

TEST_F(ReleaseInBackground, PrecedesTheNextTryWhenTheSessionEndsToo) {
  for (int i = 0; i < 8; ++i) {
    {
      const Session scoped = session();
      const auto lock = Mutex(scoped, "m").lock().or_throw();
    }
    ASSERT_TRUE(Mutex(one, "m").try_lock().or_throw()) << i;
  }
}

}  // namespace
}  // namespace conclave::contenders_process_test
