#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <limits>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "conclave/counter.h"
#include "conclave/lease.h"
#include "conclave/queue.h"
#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_timeout.h"
#include "support/test_wait.h"

namespace conclave::queue_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;
using testing::TestProxy;
using testing::TestServer;

TEST(Queue, GivesItemsInTheOrderOfArrivalAndWaitsForTheNext) {
  TestServer server;
  const testing::TimeoutClient consumer(server);
  const Client& client = consumer.client();
  const Queue queue(client, "q");
  EXPECT_FALSE(queue.try_pop().or_throw().has_value());
  for (const char* item : {"c", "a", "b"}) queue.push(item).or_throw();
  for (const char* item : {"c", "a", "b"}) EXPECT_EQ(queue.pop().or_throw(), item);
  const Error empty = consumer.time_out([&](const CallOptions& call) { return queue.pop(call); });
  EXPECT_EQ(empty.code, Code::kDeadlineExceeded);
  EXPECT_EQ(empty.outcome, Outcome::kNothingHappened);
  auto waiting = std::async(std::launch::async, [&] { return queue.pop({.timeout = 60s}); });
  EXPECT_EQ(waiting.wait_for(50ms), std::future_status::timeout);
  queue.push("late").or_throw();
  EXPECT_EQ(waiting.get().or_throw(), "late");
  std::stop_source stop;
  auto stopped = std::async(std::launch::async, [&] { return queue.pop({.stop = stop.get_token()}); });
  stop.request_stop();
  EXPECT_EQ(stopped.get().error().code, Code::kCancelled);
}

// Writes keys below "q/" that no producer of the queue "q" would write. Returns their number.
std::int64_t write_foreign_keys(const Client& client) {
  Txn txn;
  for (const char* name : {"paused", "config", "", "1", "1700000000", "0123456789ABCDEF", "0123456789abcdef0", "00007",
                           "00007/note", "00007/12", "99999/0000000000000000", "0/0123456789abcdef"})
    txn.then(op::put(std::string("q/") + name, "foreign"));
  for (int n = 0; n < 40; ++n) txn.then(op::put("q/0000" + std::to_string(n) + "x", "foreign"));
  const LeaseId lease = grant_lease(client, 600s).or_throw().id;
  for (const char* key : {"q/694d7b0c1e2f3a4b", "q/00001/0000000000000000"})
    txn.then(op::put(key, "foreign", {.lease = lease}));
  (void)client.commit(txn).or_throw();
  return std::ssize(txn.then_ops());
}

template <class AnyQueue, class... Priority>
void expect_only_items_are_taken(Priority... priority) {
  const TestServer server;
  const TestProxy proxy(server.port());
  const Client client = server.client();
  const AnyQueue producer(client, "q");
  const AnyQueue queue(Client::open({.endpoints = {proxy.endpoint()}}).or_throw(), "q");
  const std::int64_t foreign = write_foreign_keys(client);
  ASSERT_EQ(queue.try_pop().or_throw(), std::nullopt);
  for (const char* item : {"c", "a", "b"}) {
    producer.push(item, priority...).or_throw();
    write_foreign_keys(client);
  }
  for (const char* item : {"c", "a", "b"}) EXPECT_EQ(queue.try_pop().or_throw(), item);

  auto waiting = std::async(std::launch::async, [&] { return queue.pop({.timeout = 30s}); });
  ASSERT_TRUE(eventually([&] { return proxy.watch_requests() > 0; }));
  write_foreign_keys(client);
  producer.push("late", priority...).or_throw();
  EXPECT_EQ(waiting.get().or_throw(), "late");
  EXPECT_EQ(client.range({.key = "q/", .prefix = true}).or_throw().count, foreign);
}

TEST(Queue, LeavesForeignKeysAlone) { expect_only_items_are_taken<Queue>(); }
TEST(PriorityQueue, LeavesForeignKeysAlone) { expect_only_items_are_taken<PriorityQueue>(std::uint16_t{7}); }

TEST(Queue, TakesTheItemsOfEveryProducerButNotThoseOfANestedQueue) {
  const TestServer server;
  const Client client = server.client();
  Queue(client, "q/failed").push("nested").or_throw();
  // Every release of this SDK, etcd's Go client, and the same with a clock that was reset to the year 2000.
  const std::vector<std::string> keys = {"q/ffffffffffffffff", "q/0000000000000000", "q/1772366400123456789",
                                         "q/946684800123456789"};
  for (const std::string& key : keys) (void)client.put(key, key).or_throw();
  for (const std::string& key : keys) EXPECT_EQ(Queue(client, "q").try_pop().or_throw(), key);
  EXPECT_EQ(Queue(client, "q").try_pop().or_throw(), std::nullopt);
  EXPECT_EQ(Queue(client, "q/failed").try_pop().or_throw(), "nested");
}

TEST(PriorityQueue, GivesTheLowestPriorityFirst) {
  TestServer server;
  const Client client = server.client();
  const PriorityQueue queue(client, "p");
  queue.push("later", 65535).or_throw();
  queue.push("first of 7", 7).or_throw();
  queue.push("second of 7", 7).or_throw();
  queue.push("now", 0).or_throw();
  for (const char* item : {"now", "first of 7", "second of 7", "later"}) EXPECT_EQ(queue.pop().or_throw(), item);
  EXPECT_FALSE(queue.try_pop().or_throw().has_value());
}

// Connections die while requests are under way: some had arrived, some not.
class LostAnswers : public ::testing::Test {
 protected:
  static constexpr int kCuts = 8;

  Client client() const { return Client::open({.endpoints = {proxy.endpoint()}, .call_timeout = 300ms}).or_throw(); }
  void cut_while(const std::atomic<int>& steps) {
    for (int i = 0; i < kCuts; ++i) {
      const int seen = steps;
      ASSERT_TRUE(eventually([&] { return steps >= seen + 5; }, 60s));
      proxy.kill_connections_silently();
    }
  }

  TestServer server;
  TestProxy proxy{server.port()};
};

TEST_F(LostAnswers, CountEachAddOnce) {
  std::atomic<int> steps{0};
  std::atomic<bool> enough{false};
  std::mutex mutex;
  std::vector<std::int64_t> seen;
  std::vector<std::jthread> threads;
  for (int i = 0; i < 3; ++i) {
    threads.emplace_back([&] {
      const Client own = client();
      const Counter counter(own, "c");
      while (!enough) {
        const std::int64_t value = counter.add(1, {.timeout = 60s}).or_throw();
        std::scoped_lock guard(mutex);
        seen.push_back(value);
        ++steps;
      }
    });
  }
  cut_while(steps);
  enough = true;
  threads.clear();
  std::sort(seen.begin(), seen.end());
  for (std::size_t i = 0; i < seen.size(); ++i) ASSERT_EQ(seen[i], static_cast<std::int64_t>(i) + 1);
  EXPECT_EQ(Counter(server.client(), "c").value().or_throw(), static_cast<std::int64_t>(seen.size()));
}

TEST_F(LostAnswers, GiveEachItemToOne) {
  constexpr int kItems = 120;
  constexpr std::int64_t kGoItemId = 1772366400123456789;
  const Client direct = server.client();
  Txn txn;
  for (int n = 0; n < kItems; ++n) txn.then(op::put("q/" + std::to_string(kGoItemId + n), std::to_string(n)));
  ASSERT_TRUE(direct.commit(txn).or_throw().succeeded);
  std::atomic<int> steps{0};
  std::mutex mutex;
  std::map<std::string, int> popped;
  std::vector<std::jthread> threads;
  for (int i = 0; i < 3; ++i) {
    threads.emplace_back([&] {
      const Client own = client();
      const Queue queue(own, "q");
      while (const auto item = queue.try_pop({.timeout = 60s}).or_throw()) {
        std::scoped_lock guard(mutex);
        ++popped[*item];
        // The consumers make the cuts, because they could empty the queue before another thread had made them all.
        if (++steps % (kItems / (kCuts + 1)) == 0) proxy.kill_connections_silently();
      }
    });
  }
  threads.clear();
  EXPECT_EQ(popped.size(), static_cast<std::size_t>(kItems));
  for (const auto& [item, times] : popped) EXPECT_EQ(times, 1) << item;
}

TEST(Counter, AddsAndRefuses) {
  TestServer server;
  const Client client = server.client();
  const Counter counter(client, "c");
  EXPECT_EQ(counter.value().or_throw(), 0);
  EXPECT_EQ(counter.add(5).or_throw(), 5);
  EXPECT_EQ(counter.add(-7).or_throw(), -2);
  EXPECT_EQ(client.get("c").or_throw()->value, "-2");
  EXPECT_EQ(counter.add(std::numeric_limits<std::int64_t>::min()).error().code, Code::kOutOfRange);
  (void)client.put("c", "many").or_throw();
  EXPECT_EQ(counter.add(1).error().code, Code::kFailedPrecondition);
}

}  // namespace
}  // namespace conclave::queue_test
