// Runs scripted scenarios.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>

#include "conclave/txn.h"
#include "sim/sdk/app.h"

namespace sim::sdk {

using Script = std::function<void(Simulation&, const conclave::Client&)>;
enum class Protocol : std::uint8_t { kFallback, kIdentity };

inline conclave::Txn put(const char* value) { return conclave::Txn().then(conclave::op::put("data", value)); }

// Runs `script` as the main thread of one client of a healthy cluster. It may use the blocking calls.
inline void play_plan(Plan plan, const Script& script) {
  SCOPED_TRACE(plan.cluster.etcd_features ? "with etcd's features" : "with exactly-once writes");
  plan.faults = {Fault::kRestore};
  Simulation sim(std::move(plan));
  App app(sim, 0);
  app.post({}, [&] { script(sim, app.client()); });
  app.end();
  while (!app.ended()) sim.scheduler.step();
  sim.scheduler.stop_all();
}

inline void play_on(const Members::Options& cluster, const Script& script) { play_plan({.cluster = cluster}, script); }

inline void play(Protocol protocol, const Script& script) {
  play_on({.etcd_features = protocol == Protocol::kFallback}, script);
}

// With both protocols.
inline void play(const Script& script, std::uint64_t seed = 1) {
  for (const bool etcd_features : {true, false}) play_on({.seed = seed, .etcd_features = etcd_features}, script);
}

// Runs `script` outside all clients, with both protocols.
inline void play_clients(std::size_t clients, const std::function<void(Simulation&, std::deque<App>&)>& script) {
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

}  // namespace sim::sdk
