// Scenarios in which many callers compete for one queue or counter.
#include <gtest/gtest.h>

#include <cstddef>
#include <deque>
#include <sstream>
#include <string>

#include "conclave/nonblocking.h"
#include "sim/sdk/play.h"

namespace sim::sdk::bursts_test {
namespace {

using conclave::Client;
using conclave::Result;
namespace nonblocking = conclave::nonblocking;

// Runs `script` outside all clients, with both protocols.
void play_clients(std::size_t clients, const std::function<void(Simulation&, std::deque<App>&)>& script) {
  for (const bool etcd_features : {false, true}) {
    SCOPED_TRACE(etcd_features ? "with etcd's features" : "with exactly-once writes");
    Simulation sim({.cluster = {.etcd_features = etcd_features}, .faults = {Fault::kRestore}});
    std::deque<App> apps;
    while (apps.size() < clients) apps.emplace_back(sim, apps.size());
    script(sim, apps);
    for (App& app : apps) app.end();
    while (!std::ranges::all_of(apps, &App::ended)) sim.scheduler.step();
    sim.scheduler.stop_all();
  }
}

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

void push_slowly(Simulation& sim, int items) {
  for (int i = 0; i < items; ++i) {
    sim.members->write({{"queue/" + std::to_string(i), "item"}});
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
    EXPECT_LE(transactions_and_reads(apps) - before, 6 * 20);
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
