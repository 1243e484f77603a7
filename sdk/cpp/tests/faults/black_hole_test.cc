// Sessions that cannot reach the cluster any more, without a word. The last keepalive that was acknowledged had been
// sent before the hole began, a third of the TTL before at most: each must hear of its loss one TTL after that, and
// before the cluster gives its keys away.
//   sdk_black_hole_process_test [HOLES]
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "conclave/session.h"
#include "conclave/watch.h"
#include "runtime/clock.h"
#include "runtime/random.h"
#include "support/test_cluster.h"
#include "support/test_wait.h"

namespace conclave {
namespace {

using namespace std::chrono_literals;
using internal::BootClock;
using internal::TimePoint;

int holes = 3;
constexpr int kClients = 3;
constexpr int kSessionsEach = 8;
constexpr auto kTtl = 2s;
constexpr auto kLatenessMax = 400ms;  // of a thread that has to be woken on a busy machine
constexpr auto kPatience = 30s;

// A session with a key, which is written on another way.
struct Holder {
  Holder(const Client& client, const Client& outside)
      : session(Session::open(client, {.ttl = kTtl, .call = {.timeout = kPatience}}).or_throw()),
        lost(session.lost()),
        key("held/" + std::to_string(number(session.lease()))),
        stored(outside.put(key, "", {.lease = session.lease(), .call = {.timeout = kPatience}}).has_value()) {}
  Session session;
  testing::StopTime<BootClock> lost;
  const std::string key;
  const bool stored;
};

// When the cluster deleted each key, as a client sees it that can reach another member.
class Deletions {
 public:
  explicit Deletions(const Client& client)
      : subscription_(
            subscribe(client, {.key = "held/", .prefix = true, .puts = false}, [this](const WatchBatch& batch) {
              const std::scoped_lock lock(mutex_);
              for (const Event& event : batch.events) at_[event.kv.key] = BootClock::now();
              wake_.notify_all();
            }).or_throw()) {
    subscription_.wait_ready({.timeout = kPatience}).or_throw();
  }
  std::optional<TimePoint> wait(const std::string& key) {
    std::unique_lock lock(mutex_);
    if (!wake_.wait_for(lock, kPatience, [&] { return at_.contains(key); })) return std::nullopt;
    return at_.at(key);
  }

 private:
  std::mutex mutex_;
  std::condition_variable wake_;
  std::map<std::string, TimePoint> at_;
  Subscription subscription_;
};

TEST(BlackHole, EndsSessionsInTime) {
  auto cluster = testing::start_cluster(3);
  ClientOptions others = cluster.options();
  others.endpoints = {cluster.endpoint(1), cluster.endpoint(2)};
  const Client outside = Client::open(others).or_throw();
  Deletions deletions(outside);
  std::vector<double> after_ms;
  double margin_ms = 1e9;
  for (int hole = 0; hole < holes; ++hole) {
    std::vector<std::unique_ptr<Holder>> holders(kClients * kSessionsEach);
    {
      std::vector<std::jthread> threads;
      for (int i = 0; i < kClients; ++i) {
        threads.emplace_back([&, i] {
          const Client client = Client::open({.endpoints = {cluster.endpoint(0)}}).or_throw();
          for (int n = 0; n < kSessionsEach; ++n)
            holders[static_cast<std::size_t>(i * kSessionsEach + n)] = std::make_unique<Holder>(client, outside);
        });
      }
    }
    std::this_thread::sleep_for(
        std::chrono::milliseconds(internal::random_below(1000)));  // at any point between keepalives
    cluster.black_hole(0);
    const TimePoint begin = BootClock::now();
    // On a machine that is too busy for so short a TTL, some may be lost before.
    std::erase_if(holders, [](const auto& holder) { return !holder->stored || !holder->session.held(); });
    EXPECT_GT(holders.size(), kClients * kSessionsEach / 2u);
    for (const auto& holder : holders) {
      const auto lost = holder->lost.wait(kPatience);
      ASSERT_TRUE(lost) << "never told";
      EXPECT_FALSE(holder->session.held());
      const auto after = *lost - begin;
      after_ms.push_back(std::chrono::duration<double, std::milli>(after).count());
      EXPECT_LT(after, holder->session.ttl() + kLatenessMax);
      const auto deleted = deletions.wait(holder->key);
      ASSERT_TRUE(deleted) << "never deleted";
      EXPECT_LT(*lost, *deleted) << "somebody else may have had its lock before it was told";
      margin_ms = std::min(margin_ms, std::chrono::duration<double, std::milli>(*deleted - *lost).count());
    }
    cluster.heal();
  }
  const auto [least, most] = std::minmax_element(after_ms.begin(), after_ms.end());
  std::cout << holes << " black holes, " << after_ms.size() << " sessions: told " << *least << " to " << *most
            << " ms after the hole began, " << margin_ms << " ms or more before the cluster deleted a key\n";
}

}  // namespace
}  // namespace conclave

int main(int argc, char** argv) {
  ::testing::InitGoogleTest(&argc, argv);
  if (argc > 1) conclave::holes = std::atoi(argv[1]);
  return RUN_ALL_TESTS();
}
