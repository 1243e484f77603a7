// Scenarios in which many callers compete for one recipe.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <sstream>
#include <string>
#include <vector>

#include "conclave/nonblocking.h"
#include "sim/sdk/play.h"

namespace sim::sdk::bursts_test {
namespace {

using conclave::Client;
using conclave::Result;
namespace nonblocking = conclave::nonblocking;

int transactions_and_reads(std::deque<App>& apps) {
  int sum = 0;
  for (App& app : apps) {
    std::istringstream metrics;
    app.process.run_inside([&] { metrics.str(app.client().metrics()); });
    for (std::string line; std::getline(metrics, line);) {
      if (line.starts_with("conclave_client_calls_total{method=\"kv/")) sum += std::stoi(line.substr(line.rfind(' ')));
    }
  }
  return sum;
}

// Pops again after each item and each timeout.
void poll(App& app, std::chrono::milliseconds timeout, const std::shared_ptr<int>& items) {
  if (app.ending()) return;
  nonblocking::pop(conclave::Queue(app.client(), "queue"), {.timeout = timeout},
                   [&app, timeout, items](const Result<std::string>& item) {
                     *items += item ? 1 : 0;
                     poll(app, timeout, items);
                   });
}

// As etcd's Go client names an item.
std::string item_key(int number) { return "queue/" + std::to_string(1'772'366'400'000'000'000 + number); }

void push_slowly(Simulation& sim, int items) {
  for (int i = 0; i < items; ++i) {
    sim.members->write({{item_key(i), "item"}});
    sim.scheduler.run_for(500ms);
  }
}

// Each caller reaches the head of its client's queue 2 ms before its deadline, unless the order changes.
TEST(Bursts, CallersThatPollStillGetItems) {
  play_clients(1, [](Simulation& sim, std::deque<App>& apps) {
    sim.network.distance = 10ms;
    const auto items = std::make_shared<int>();
    for (int i = 0; i < 100; ++i) apps[0].post(i * 2ms, [&app = apps[0], items] { poll(app, 200ms, items); });
    sim.scheduler.run_for(1s);
    push_slowly(sim, 5);
    EXPECT_EQ(*items, 5);
  });
}

TEST(Bursts, IdleClientsDoNotAllCompeteForEachItem) {
  play_clients(30, [](Simulation& sim, std::deque<App>& apps) {
    const auto items = std::make_shared<int>();
    for (App& app : apps) app.post({}, [&app, items] { poll(app, 1h, items); });
    sim.scheduler.run_for(1s);
    push_slowly(sim, 20);
    const int before = transactions_and_reads(apps);
    push_slowly(sim, 20);
    EXPECT_EQ(*items, 40);
    EXPECT_LE(transactions_and_reads(apps) - before, 8 * 20);
  });
}

TEST(Bursts, IdleClientsShareTheItems) {
  play_clients(3, [](Simulation& sim, std::deque<App>& apps) {
    std::vector<std::shared_ptr<int>> shares;
    for (App& app : apps)
      app.post({}, [&app, items = shares.emplace_back(std::make_shared<int>())] { poll(app, 1h, items); });
    push_slowly(sim, 1600);  // a client wins about 30 in a row
    for (const auto& share : shares) EXPECT_GE(*share, 160);
  });
}

// The consumer has lost so many items that it leaves a single new one to others for up to 200 ms.
TEST(Bursts, ABacklogShortensTheHeadStartOfOtherClients) {
  play_clients(1, [](Simulation& sim, std::deque<App>& apps) {
    sim.network.distance = 5ms;
    const auto items = std::make_shared<int>();
    apps[0].post({}, [&app = apps[0], items] { poll(app, 1h, items); });
    sim.scheduler.run_for(1s);
    for (int round = 0; round < 10; ++round) {
      for (int i = 0; i < 50; ++i) {
        sim.members->write({{item_key(1000), "item"}});
        sim.scheduler.run_for(5ms);
        sim.members->write({{item_key(1000), std::nullopt}});
        sim.scheduler.run_for(50ms);
      }
      const int before = *items;
      for (int i = 0; i < 10; ++i) sim.members->write({{item_key(i), "item"}});
      sim.scheduler.run_for(80ms);
      EXPECT_GT(*items, before) << "round " << round;
      sim.scheduler.run_for(1s);
    }
  });
}

// Each of these callers would need a round trip of its own to learn that nothing is left.
TEST(Bursts, TriesThatFindNothingEndTogether) {
  play([](Simulation& sim, const Client& client) {
    const auto session = conclave::Session::open(client).or_throw();
    const conclave::Semaphore semaphore(session, "semaphore", 3);
    semaphore.acquire().or_throw().unlock().or_throw();
    const conclave::Queue queue(client, "queue");
    queue.push("item").or_throw();
    sim.network.distance = 10ms;
    std::vector<conclave::Lock> permits;
    int items = 0;
    int refusals = 0;
    for (int i = 0; i < 300; ++i) {
      nonblocking::try_pop(queue, {}, [&](const Result<std::optional<std::string>>& item) {
        if (item) ++(*item ? items : refusals);
      });
      nonblocking::try_acquire(semaphore, {}, [&](Result<std::optional<conclave::Lock>> tried) {
        if (!tried) return;
        std::optional<conclave::Lock>& permit = *tried;
        permit ? permits.push_back(std::move(*permit)) : void(++refusals);
      });
    }
    sim.scheduler.run_for(6s);
    EXPECT_EQ(items, 1);
    EXPECT_EQ(permits.size(), 3U);
    EXPECT_EQ(refusals, 596);
  });
}

TEST(Bursts, ReadersThatArriveTogetherAreAdmittedTogether) {
  play([](Simulation& sim, const Client& client) {
    const auto writing = conclave::Session::open(client).or_throw();
    const auto reading = conclave::Session::open(client).or_throw();
    auto first = conclave::SharedMutex(writing, "lock").lock().or_throw();
    const auto readers = std::make_shared<std::vector<Result<conclave::Lock>>>();
    for (int i = 0; i < 100; ++i) {
      nonblocking::lock_shared(conclave::SharedMutex(reading, "lock"), {.timeout = 3s},
                               [readers](Result<conclave::Lock> lock) { readers->push_back(std::move(lock)); });
    }
    sim.scheduler.run_for(1s);
    nonblocking::lock(conclave::SharedMutex(writing, "lock"), {.timeout = 3s}, [](const Result<conclave::Lock>&) {});
    sim.scheduler.run_for(100ms);
    first.unlock().or_throw();
    sim.scheduler.run_for(1s);
    EXPECT_EQ(std::ranges::count_if(*readers, [](const auto& lock) { return lock.has_value(); }), 100);
    sim.scheduler.run_for(3s);
  });
}

TEST(Bursts, WaitsThatTimeOutDoNotDelayTheOthers) {
  play([](Simulation& sim, const Client& client) {
    const auto session = conclave::Session::open(client).or_throw();
    const conclave::Mutex mutex(session, "lock");
    sim.network.distance = 10ms;
    const auto served = std::make_shared<int>();
    for (int i = 0; i < 3000; ++i) {
      nonblocking::lock(mutex, {.timeout = 900ms - i * 7 % 900 * 1ms},
                        [served](const Result<conclave::Lock>& lock) { *served += lock ? 1 : 0; });
    }
    sim.scheduler.run_for(3s);
    EXPECT_GE(*served, 10);  // each takes two round trips
  });
}

// Adds again after each call, and counts the failures.
void add_with_timeout(App& app, std::chrono::milliseconds timeout, const std::shared_ptr<int>& failures) {
  if (app.ending()) return;
  nonblocking::add(conclave::Counter(app.client(), "counter"), 1, {.timeout = timeout},
                   [&app, timeout, failures](const Result<std::int64_t>& sum) {
                     *failures += sum ? 0 : 1;
                     add_with_timeout(app, timeout, failures);
                   });
}

TEST(Bursts, CallersThatCanFinishInTimeKeepTheirPlaces) {
  play_clients(1, [](Simulation& sim, std::deque<App>& apps) {
    sim.network.distance = 20ms;
    const auto failures = std::make_shared<int>();
    for (int i = 0; i < 10; ++i)
      apps[0].post(i * 200ms, [&app = apps[0], failures] { add_with_timeout(app, 1500ms, failures); });
    sim.scheduler.run_for(10s);
    EXPECT_EQ(*failures, 0);
  });
}

void add_continuously(App& app) {
  if (app.ending()) return;
  nonblocking::add(conclave::Counter(app.client(), "counter"), 1, {},
                   [&app](const Result<std::int64_t>& /*sum*/) { add_continuously(app); });
}

TEST(Bursts, ABusyClientDoesNotKeepOthersFromACounter) {
  play_clients(2, [](Simulation& sim, std::deque<App>& apps) {
    for (int i = 0; i < 4; ++i) apps[0].post({}, [&app = apps[0]] { add_continuously(app); });
    const auto added = std::make_shared<int>();
    for (int i = 0; i < 10; ++i) {
      apps[1].post(100ms + i * 200ms, [&app = apps[1], added] {
        nonblocking::add(conclave::Counter(app.client(), "counter"), 1, {.timeout = 200ms},
                         [added](const Result<std::int64_t>& sum) { *added += sum ? 1 : 0; });
      });
    }
    sim.scheduler.run_for(2200ms);
    EXPECT_EQ(*added, 10);
  });
}

}  // namespace
}  // namespace sim::sdk::bursts_test
