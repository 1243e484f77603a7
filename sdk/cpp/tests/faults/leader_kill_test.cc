// Kills the leader repeatedly under Lock::commit and Queue::push, all with default options.
#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <iostream>
#include <thread>

#include "conclave/conclave.h"
#include "support/test_cluster.h"
#include "support/test_wait.h"

namespace conclave::leader_kill_test {
namespace {

using namespace std::chrono_literals;

TEST(LeaderKill, LeavesNoUnknownOutcome) {
  const char* given = std::getenv("CONCLAVE_TEST_KILLS");
  const int kills = given != nullptr ? std::stoi(given) : 4;
  auto cluster = testing::start_cluster(3);
  std::atomic<int> orders{0};
  std::atomic<int> items{0};
  std::atomic<int> interrupted{0};
  ClientOptions options = cluster.options();
  options.quiet = true;
  const Client client = Client::open(options).or_throw();
  options.on_call = [&](const CallReport& report) {
    if (report.method == "kv/txn" && (report.error || report.attempts > 1)) ++interrupted;
  };

  std::vector<std::jthread> threads;
  for (int i = 0; i < 3; ++i) {
    std::rotate(options.endpoints.begin(), options.endpoints.begin() + 1, options.endpoints.end());
    const Client own = Client::open(options).or_throw();
    threads.emplace_back([&, own, i](const std::stop_token& stop) {
      const Session session = Session::open(own).or_throw();
      const Lock lock = Mutex(session, "locks/" + std::to_string(i)).lock().or_throw();
      while (!stop.stop_requested()) {
        const std::string key = "orders/" + std::to_string(++orders);
        const auto done =
            lock.commit(Txn().when(compare::missing(key)).then(op::put(key, "")).otherwise(op::put(key, "")));
        ASSERT_TRUE(done) << to_string(done.error());
        ASSERT_TRUE(done->succeeded) << key;
      }
    });
    threads.emplace_back([&, own, i](const std::stop_token& stop) {
      const Queue queue(own, "queues/" + std::to_string(i));
      while (!stop.stop_requested()) {
        const std::string item = std::to_string(++items);
        const Status pushed = queue.push(item);
        ASSERT_TRUE(pushed) << to_string(pushed.error());
        ASSERT_EQ(queue.try_pop().or_throw(), item);
      }
    });
  }
  for (int kill = 0; kill < kills && !HasFailure(); ++kill) {
    ASSERT_TRUE(testing::eventually([&, seen = orders.load()] { return orders > seen + 30; }, 60s));
    const int leader = cluster.leader().or_throw();
    cluster.kill(leader);
    (void)cluster.leader().or_throw();
    cluster.restart(leader).or_throw();
  }
  threads.clear();

  EXPECT_EQ(client.range({.key = "orders/", .prefix = true, .count_only = true}).or_throw().count, orders);
  EXPECT_TRUE(client.commit(Txn().when(compare::version("orders/").all_with_prefix() == 1)).or_throw().succeeded);
  EXPECT_EQ(client.range({.key = "queues/", .prefix = true}).or_throw().count, 0);
  EXPECT_GT(interrupted, 0);
  std::cout << kills << " kills, " << orders << " orders, " << items << " items, " << interrupted
            << " interrupted transactions\n";
}

}  // namespace
}  // namespace conclave::leader_kill_test
