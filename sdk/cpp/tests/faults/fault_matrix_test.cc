// Holds the SDK against the fault matrix: each fault on a cluster of its own, some at a time, all objects at once.
// CONCLAVE_WRITE_DOCS=1 writes the page.
#include "faults/fault_matrix.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <fstream>
#include <future>
#include <iostream>
#include <iterator>
#include <mutex>
#include <sstream>
#include <thread>

#include "support/test_cluster.h"
#include "support/test_files.h"
#include "support/test_paths.h"

namespace conclave::matrix {
namespace {

using namespace std::chrono_literals;
using testing::Cluster;
using testing::start_cluster;

// With CONCLAVE_FAULTS_STRICT=1, for an idle machine, the faults run one at a time and the limits hold as published.
const char* const kStrictSetting = std::getenv("CONCLAVE_FAULTS_STRICT");
const bool kStrict = kStrictSetting != nullptr && *kStrictSetting == '1';
constexpr auto kBusy = 8s;  // what a machine with much else to do may add to any limit
const std::size_t kAtOnce = kStrict ? 1 : 3;

struct Times {
  Clock::time_point begin;
  Clock::time_point end;
};

// What is done to the cluster. `meanwhile` has the probes change something that the program cannot see yet.
using Play =
    std::function<Times(Cluster&, int victim, std::chrono::seconds ttl, const std::function<void()>& meanwhile)>;

struct Scene {
  int members = 1;
  bool one_endpoint = false;  // the program knows the victim only
  bool follower = false;      // the victim is a follower instead of the leader
  Play play;
};

Times at_once(const std::function<void()>& fault) {
  const auto begin = Clock::now();
  fault();
  return {begin, Clock::now()};
}

Scene scene(const std::string& fault) {
  if (fault == "Restarted")
    return {.play = [](Cluster& cluster, int, auto, const auto&) {
      return at_once([&] {
        cluster.kill();
        cluster.restart().or_throw();
      });
    }};
  if (fault == "KilledForGood")
    return {.members = 3, .play = [](Cluster& cluster, int victim, auto, const auto&) {
              return at_once([&] { cluster.kill(victim); });
            }};
  if (fault == "Paused")
    return {.members = 3, .play = [](Cluster& cluster, int victim, auto ttl, const auto&) {
              return at_once([&] {
                cluster.pause(victim);
                std::this_thread::sleep_for(2 * ttl);
                cluster.resume(victim);
              });
            }};
  if (fault == "BlackHole")
    return {.members = 3, .play = [](Cluster& cluster, int victim, auto, const auto&) {
              return at_once([&] { cluster.black_hole(victim); });
            }};
  if (fault == "FrozenFollower")
    return {.members = 3, .follower = true, .play = [](Cluster& cluster, int victim, auto, const auto&) {
              return at_once([&] { cluster.pause(victim); });
            }};
  if (fault == "Partitioned")
    return {.members = 3, .follower = true, .play = [](Cluster& cluster, int victim, auto, const auto&) {
              return at_once([&] { cluster.partition(victim); });
            }};
  if (fault == "LeaderChange")
    return {.members = 3, .play = [](Cluster& cluster, int, auto, const auto&) {
              return at_once([&] { cluster.change_leader().or_throw(); });
            }};
  if (fault == "Down")
    return {.play = [](Cluster& cluster, int, auto ttl, const auto&) {
      return at_once([&] {
        cluster.kill_all();
        std::this_thread::sleep_for(2 * ttl);
        cluster.restart_all().or_throw();
      });
    }};
  if (fault == "Compacted")
    return {.members = 3, .one_endpoint = true, .play = [](Cluster& cluster, int victim, auto, const auto& meanwhile) {
              return at_once([&] {
                cluster.kill(victim);
                meanwhile();
                cluster.compact().or_throw();
                cluster.restart(victim).or_throw();
              });
            }};
  if (fault == "Restored")
    return {.play = [](Cluster& cluster, int, auto ttl, const auto& meanwhile) {
      cluster.save().or_throw();
      for (int i = 0; i < 50; ++i) meanwhile();
      std::this_thread::sleep_for(ttl / 2);  // each client has had an answer since, if only to a keepalive
      return at_once([&] { cluster.restore().or_throw(); });
    }};
  return {};
}

// A client that talks to this member, and knows the others.
Client client_at(const Cluster& cluster, int member, bool only) {
  ClientOptions options = cluster.options();
  if (only) options.endpoints = {cluster.endpoint(member)};
  while (true) {
    Client client = Client::open(options).or_throw();
    if (client.status({.timeout = 30s}).or_throw().endpoint == cluster.endpoint(member)) return client;
  }
}

double seconds(Clock::duration time) { return std::chrono::duration<double>(time).count(); }

void check(const Fault& fault, std::ostream& report) {
  const Scene scene = matrix::scene(fault.id);
  ASSERT_TRUE(scene.play) << fault.id << " is in the table, but is not played";
  Cluster cluster = start_cluster(scene.members);
  const int victim = (cluster.leader().or_throw() + (scene.follower ? 1 : 0)) % scene.members;
  const Client client = client_at(cluster, victim, scene.one_endpoint);
  ClientOptions others = cluster.options();
  if (scene.members > 1) others.endpoints.erase(others.endpoints.begin() + victim);
  const Client other = Client::open(others).or_throw();
  std::vector<std::unique_ptr<Probe>> probes;
  for (const auto& make : {watch_probe, session_probe, mutex_probe, election_probe, registry_probe, discovery_probe,
                           config_probe, informer_probe})
    probes.push_back(make(client, other, fault.ttl));
  probes.push_back(
      c_probe(scene.one_endpoint ? std::vector{cluster.endpoint(victim)} : cluster.endpoints(), fault.ttl));
  for (const auto& make : {watch_only_probe, lock_waiter_probe})
    probes.push_back(make(client_at(cluster, victim, scene.one_endpoint), other, fault.ttl));
  probes.push_back(reopening_probe(client, other, fault.ttl));

  const Times times = scene.play(cluster, victim, fault.ttl, [&] {
    for (const auto& probe : probes) probe->meanwhile(other);
  });
  std::vector<std::future<Probe::Seen>> seen;
  const auto limit = [&](std::size_t object) {
    const Cell& cell = fault.cells[object];
    return (cell.verdict == Verdict::kLost ? times.begin : times.end) + cell.ttls * fault.ttl + cell.seconds * 1s;
  };
  for (std::size_t object = 0; object < kObjects; ++object) {
    seen.push_back(std::async(std::launch::async, [&, object] {
      const auto until = std::max(limit(object), Clock::now()) + kBusy;
      return probes[object]->look(fault.cells[object].verdict, other, until);
    }));
  }
  report << fault.id << ":";
  for (std::size_t object = 0; object < kObjects; ++object) {
    const Probe::Seen found = seen[object].get();
    const Cell& cell = fault.cells[object];
    const std::string where = fault.id + ", column " + std::to_string(object);
    EXPECT_EQ(found.verdict, cell.verdict) << where;
    EXPECT_EQ(found.trouble, "") << where;
    EXPECT_LE(seconds(found.at - limit(object)), kStrict ? 0 : seconds(kBusy)) << where;
    report << " " << seconds(found.at - (cell.verdict == Verdict::kLost ? times.begin : times.end));
  }
  report << "\n";
}

TEST(FaultMatrix, IsWhatTheSdkDoes) {
  const char* only = std::getenv("CONCLAVE_FAULT");
  std::atomic<std::size_t> next = 0;
  std::mutex mutex;
  std::vector<std::jthread> threads;
  for (std::size_t i = 0; i < kAtOnce; ++i) {
    threads.emplace_back([&] {
      for (std::size_t number = next++; number < table().size(); number = next++) {
        const Fault& fault = table()[number];
        if (only != nullptr && fault.id != only) continue;
        std::ostringstream report;
        try {
          check(fault, report);
        } catch (const std::exception& e) {
          ADD_FAILURE() << fault.id << ": " << e.what();
        }
        const std::scoped_lock lock(mutex);
        std::cout << report.str() << std::flush;
      }
    });
  }
}

TEST(FaultMatrix, IsOnThePage) {
  if (const char* write = std::getenv("CONCLAVE_WRITE_DOCS"); write != nullptr && *write == '1')
    std::ofstream(conclave::testing::source_path("docs/use/sdk/faults.md")) << page();
  const std::string written = conclave::testing::text_of_file(conclave::testing::source_path("docs/use/sdk/faults.md"));
  EXPECT_EQ(written, page()) << "to regenerate the page, run this test with CONCLAVE_WRITE_DOCS=1";
}

}  // namespace
}  // namespace conclave::matrix
