// A lock passes to the next waiter on a watch event alone. These are the cases in which it must not.
#include <gtest/gtest.h>

#include <atomic>
#include <deque>
#include <future>
#include <string>
#include <vector>

#include "conclave/async.h"
#include "conclave/mutex.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::handover_test {
namespace {

using namespace std::chrono_literals;

class Handover : public ::testing::Test {
 protected:
  Mutex mutex() { return {sessions_.emplace_back(Session::open(client_).or_throw()), "locks/a"}; }

  std::future<Result<Lock>> enqueue(const Mutex& mutex) const {
    const auto before = testing::keys_below(client_, "locks/a/");
    auto waiting = lock_async(mutex, {.timeout = 60s});
    EXPECT_TRUE(testing::keys_become(client_, "locks/a/", before + 1));
    return waiting;
  }

  // In the order of arrival.
  std::vector<std::string> keys() {
    std::vector<std::string> keys;
    for (const Contender& contender : mutex().contenders().or_throw()) keys.push_back(contender.key);
    return keys;
  }

  testing::TestServer server_;
  Client client_ = server_.client();
  std::deque<Session> sessions_;
};

TEST_F(Handover, NeedsNoRequestAfterTheRelease) {
  std::atomic<int> transactions = 0;
  ClientOptions options = server_.options();
  options.on_call = [&](const CallReport& report) { transactions += report.method == "kv/txn" ? 1 : 0; };
  const Session session = Session::open(Client::open(options).or_throw()).or_throw();
  const Mutex wanted(session, "locks/a");
  Lock held = mutex().lock().or_throw();
  auto waiting = std::async(std::launch::async, [&] { return wanted.lock({.timeout = 60s}); });
  ASSERT_TRUE(testing::keys_become(client_, "locks/a/", 2));
  held.unlock().or_throw();
  const Lock lock = waiting.get().or_throw();
  EXPECT_EQ(transactions, 1);
  EXPECT_TRUE(lock.commit(Txn().then(op::put("k", "v"))));
}

TEST_F(Handover, SkipsAWaiterWhoseKeyWasDeleted) {
  for (const bool together : {false, true}) {
    const Lock held = mutex().lock().or_throw();
    auto waiting = enqueue(mutex());
    if (!together) (void)client_.del(keys().at(1)).or_throw();
    (void)client_.del("locks/a/", {.prefix = true}).or_throw();
    const auto result = waiting.get();
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().code, Code::kAborted);
  }
}

TEST_F(Handover, WaitsForTheHolderWhicheverWaitersLeave) {
  // The last of five waits. Each bit stands for one of the three before it.
  for (unsigned leaving = 1; leaving < 8; ++leaving) {
    std::optional<Lock> held = mutex().lock().or_throw();
    std::vector<std::future<Result<Lock>>> waiters;
    waiters.reserve(4);
    for (int i = 0; i < 4; ++i) waiters.push_back(enqueue(mutex()));
    const auto queue = keys();
    for (unsigned i = 0; i < 3; ++i)
      if ((leaving >> i & 1U) != 0) (void)client_.del(queue.at(i + 1)).or_throw();
    for (unsigned i = 0; i < 4; ++i) {
      if ((leaving >> i & 1U) != 0) continue;
      EXPECT_EQ(waiters[i].wait_for(30ms), std::future_status::timeout) << leaving << ": " << i;
      held->unlock().or_throw();
      held = waiters[i].get().or_throw();
      EXPECT_EQ(keys().at(0), queue.at(i + 1));
    }
    held->unlock().or_throw();
  }
}

}  // namespace
}  // namespace conclave::handover_test
