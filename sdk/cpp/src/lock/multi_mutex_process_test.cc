#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "conclave/multi_mutex.h"
#include "conclave/mutex.h"
#include "support/test_server.h"
#include "support/test_timeout.h"
#include "support/test_wait.h"

namespace conclave::multi_mutex_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;
using testing::keys_become;
using testing::keys_below;

class MultiMutexes : public ::testing::Test {
 protected:
  const testing::TestServer server_;
  const Client client_ = server_.client();
  const Session session_ = Session::open(client_).or_throw();
  const Session other_ = Session::open(client_).or_throw();
  const MultiMutex both_{session_, {"locks/b", "locks/a"}};
  const Txn write_ = Txn().then(op::put("k", "v"));
};

TEST_F(MultiMutexes, ExcludeAMutexOfEachNameAndShareItsTokens) {
  const Token before = Mutex(other_, "locks/b").lock().or_throw().token();
  auto locks = both_.lock().or_throw();
  for (const Session* session : {&session_, &other_}) {
    EXPECT_FALSE(Mutex(*session, "locks/a").try_lock().or_throw());
    EXPECT_FALSE(Mutex(*session, "locks/b").try_lock().or_throw());
  }
  EXPECT_EQ(number(locks.token("locks/c")), 0);
  EXPECT_GT(number(locks.token("locks/b")), number(before));
  EXPECT_EQ(number(locks.token("locks/a")),
            number(client_.range({.key = "locks/a/", .prefix = true})->kvs.at(0).create_revision));

  locks.unlock().or_throw();
  EXPECT_FALSE(locks.held());
  EXPECT_FALSE(locks.lost().stop_requested());
  EXPECT_EQ(keys_below(client_, "locks/"), 0);
  EXPECT_GT(number(Mutex(other_, "locks/b").lock().or_throw().token()), number(locks.token("locks/b")));
}

TEST_F(MultiMutexes, HoldNoNameAfterFailingOnOne) {
  const Lock taken = Mutex(other_, "locks/b").lock().or_throw();
  EXPECT_FALSE(both_.try_lock().or_throw());
  EXPECT_TRUE(Mutex(other_, "locks/a").try_lock().or_throw());
  const testing::TimeoutClient late(server_);
  const MultiMutex both(late.session(), {"locks/b", "locks/a"});
  EXPECT_EQ(late.time_out([&](const CallOptions& call) { return both.lock(call); }).code, Code::kDeadlineExceeded);
  EXPECT_TRUE(keys_become(client_, "locks/", 1));
}

TEST_F(MultiMutexes, DoNotDeadlockInOppositeOrders) {
  std::atomic<int> inside{0};
  const auto work = [&](const MultiMutex& mutex) {
    for (int round = 0; round < 15; ++round) {
      auto locks = mutex.lock({.timeout = 60s});
      ASSERT_TRUE(locks) << to_string(locks.error());
      EXPECT_EQ(++inside, 1);
      EXPECT_TRUE(locks->commit(write_));
      --inside;
    }
  };
  const std::jthread same_session(work, MultiMutex(session_, {"locks/a", "locks/b"}));
  const std::jthread other_session(work, MultiMutex(other_, {"locks/a", "locks/b"}));
  work(both_);
}

TEST_F(MultiMutexes, CommitAndUnlockInOneRevision) {
  auto locks = both_.lock().or_throw();
  const TxnResult done = locks.commit_and_unlock(write_).or_throw();
  EXPECT_EQ(done.results.size(), 1U);
  const auto keys_at = [&](std::int64_t revision) {
    return client_.range({.key = "locks/", .prefix = true, .revision = Revision{revision}})->count;
  };
  EXPECT_EQ(keys_at(number(done.revision) - 1), 2);
  EXPECT_EQ(keys_at(number(done.revision)), 0);
  EXPECT_EQ(locks.commit(write_).error().code, Code::kAborted);
}

TEST_F(MultiMutexes, RefuseInvalidNamesAndCountRepeatedOnesOnce) {
  std::vector<std::string> most;
  for (std::size_t i = 0; i < MultiMutex::kNamesMax; ++i) most.push_back("locks/" + std::to_string(i));
  std::vector<std::string> too_many = most;
  too_many.emplace_back("locks/more");
  // "a-b" sorts between "a" and "a/b".
  for (const auto& names : std::vector<std::vector<std::string>>{{}, {"a", ""}, {"a/b", "a-b", "a"}, too_many}) {
    const MultiMutex mutex{session_, names};
    const auto locks = mutex.lock({.timeout = 5s});
    ASSERT_FALSE(locks) << names.size() << " names";
    EXPECT_EQ(locks.error().code, Code::kInvalidArgument) << names.size() << " names";
    const auto tried = mutex.try_lock();
    ASSERT_FALSE(tried) << names.size() << " names";
    EXPECT_EQ(tried.error().code, Code::kInvalidArgument) << names.size() << " names";
  }

  most.push_back(most.front());
  auto locks = MultiMutex(session_, most).lock({.timeout = 60s}).or_throw();
  EXPECT_EQ(keys_below(client_, "locks/"), static_cast<std::int64_t>(MultiMutex::kNamesMax));
  EXPECT_TRUE(locks.commit_and_unlock(write_));
}

TEST_F(MultiMutexes, AreFencedAndLostWhenAnyKeyIsDeleted) {
  for (const char* prefix : {"locks/a/", "locks/b/"}) {
    auto locks = both_.lock().or_throw();
    ASSERT_EQ(client_.del(prefix, {.prefix = true})->deleted, 1);
    const auto refused = locks.commit(write_);
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, Code::kAborted);
    EXPECT_FALSE(client_.get("k").or_throw());
    EXPECT_TRUE(eventually([&] { return locks.lost().stop_requested(); }));
    EXPECT_FALSE(locks.held());
    EXPECT_EQ(keys_below(client_, "locks/"), 1) << "the other lock stays taken";
    const auto unlocked = locks.unlock();
    ASSERT_FALSE(unlocked);
    EXPECT_EQ(unlocked.error().code, Code::kAborted);
    EXPECT_TRUE(keys_become(client_, "locks/", 0));
  }
}

}  // namespace
}  // namespace conclave::multi_mutex_test
