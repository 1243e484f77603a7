// Creates and destroys every object again and again while the server is killed, paused and cut off: nothing may hang,
// and neither threads nor descriptors nor memory may grow.
//   sdk_soak_process_test [TIMES]
#include <gtest/gtest.h>
#include <malloc.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "conclave/conclave.h"
#include "support/test_cluster.h"
#include "support/test_files.h"

namespace conclave {
namespace {

using namespace std::chrono_literals;
using Steady = std::chrono::steady_clock;

int times = 30;
constexpr int kThreads = 4;
constexpr auto kSlowest = 10s;            // of one creation and destruction, on a busy machine
constexpr std::size_t kGrowthBytes = 16;  // for each object made; a leak costs more
constexpr std::size_t kGrowthAlways = 3 << 20;

struct Use {
  std::size_t threads = testing::count_threads();
  std::size_t descriptors = testing::count_entries("/proc/self/fd");
  std::size_t heap = [] {
    malloc_trim(0);
    return mallinfo2().uordblks;
  }();
};

std::ostream& operator<<(std::ostream& out, const Use& use) {
  return out << use.threads << " threads, " << use.descriptors << " descriptors, " << use.heap / 1024 << " KiB";
}

struct Number {
  int n = 0;
};

const CallOptions kBrief{.timeout = 100ms};

// Every object, made and dropped at whatever point the server is.
const std::map<std::string, std::function<void(const Client&, const std::string& name)>>& objects() {
  static const std::map<std::string, std::function<void(const Client&, const std::string&)>> all = {
      {"Watch",
       [](const Client& client, const std::string& name) {
         const auto watch = Watch::open(client, {.key = name}).or_throw();
         (void)watch.wait_ready(kBrief);
       }},
      {"Subscription",
       [](const Client& client, const std::string& name) {
         const auto held = subscribe(client, {.key = name}, [](const WatchBatch&) {}).or_throw();
       }},
      {"Session",
       [](const Client& client, const std::string&) { (void)Session::open(client, {.ttl = 5s, .call = kBrief}); }},
      {"Mutex",
       [](const Client& client, const std::string& name) {
         const auto session = Session::open(client, {.ttl = 5s, .call = kBrief});
         if (session) (void)Mutex(*session, name).lock(kBrief);
       }},
      {"Election",
       [](const Client& client, const std::string& name) {
         const auto session = Session::open(client, {.ttl = 5s, .call = kBrief});
         if (session) (void)Election(*session, name).campaign("v", kBrief);
       }},
      {"Candidate",
       [](const Client& client, const std::string& name) {
         CandidateOptions options;
         options.election = name;
         options.ttl = 5s;
         options.lead = [](Leadership&, std::stop_token) {};
         const auto candidate = Candidate::open(client, std::move(options)).or_throw();
         (void)candidate.wait_ready(kBrief);
       }},
      {"LeaderView",
       [](const Client& client, const std::string& name) {
         const auto view = LeaderView::open(client, {.election = name}).or_throw();
         (void)view.wait_ready(kBrief);
       }},
      {"Registration",
       [](const Client& client, const std::string& name) {
         Registry registry(client, {.ttl = 5s});
         ServiceOptions options;
         options.service = "soaked";
         options.id = name;
         options.address = "a";
         options.port = 80;
         options.health.check = [] { return Health::passing(); };
         const auto registration = registry.add(std::move(options)).or_throw();
         (void)registration.wait_ready(kBrief);
       }},
      {"Discovery",
       [](const Client& client, const std::string&) {
         const auto discovery = Discovery::open(client, {.service = "soaked"}).or_throw();
         (void)discovery.wait_ready(kBrief);
         (void)discovery.pick();
       }},
      {"ConfigReloader",
       [](const Client& client, const std::string&) {
         ConfigOptions<Number> options;
         options.prefix = "config/";
         options.bind = Fields<Number>().optional("n", &Number::n);
         options.call = kBrief;
         (void)ConfigReloader<Number>::open(client, std::move(options));
       }},
      {"Informer",
       [](const Client& client, const std::string&) {
         InformerOptions<int> options;
         options.prefix = "config/";
         options.decode = [](const KeyValue&) -> Result<int> { return 1; };
         options.reconcile = [](const std::string&, const auto&) -> Result<Requeue> { return Requeue::done(); };
         const auto informer = Informer<int>::open(client, std::move(options)).or_throw();
         (void)informer.wait_ready(kBrief);
       }},
      {"Client",
       [](const Client& client, const std::string& name) {
         static const std::string endpoint = client.status({.timeout = 30s}).or_throw().endpoint;
         const Client own = Client::open({.endpoints = {endpoint}}).or_throw();
         (void)own.get(name, {.call = kBrief});
       }},
  };
  return all;
}

// One thread of it: so many of each object.
void make(const Client& client, int thread, int count, std::atomic<std::int64_t>& slowest_ms) {
  for (int i = 0; i < count; ++i) {
    for (const auto& [kind, once] : objects()) {
      const auto begin = Steady::now();
      once(client, "soak" + std::to_string(thread));
      const auto took = Steady::now() - begin;
      EXPECT_LT(took, kSlowest) << kind;
      const std::int64_t ms = std::chrono::duration_cast<std::chrono::milliseconds>(took).count();
      for (std::int64_t seen = slowest_ms; ms > seen && !slowest_ms.compare_exchange_weak(seen, ms);) {
      }
    }
  }
}

void make_all(const Client& client, int count, std::atomic<std::int64_t>& slowest_ms) {
  std::vector<std::jthread> threads;
  for (int thread = 0; thread < kThreads; ++thread)
    threads.emplace_back([&, thread] { make(client, thread, (count + thread) / kThreads, slowest_ms); });
}

// Up for most of the time, and gone in one way after the other.
void flap(testing::Cluster& cluster, const std::stop_token& stop, int& faults) {
  for (; !stop.stop_requested(); ++faults) {
    std::this_thread::sleep_for(400ms);
    if (faults % 3 == 0) {
      cluster.kill();
      std::this_thread::sleep_for(100ms);
      cluster.restart().or_throw();
    } else if (faults % 3 == 1) {
      cluster.pause();
      std::this_thread::sleep_for(200ms);
      cluster.resume();
    } else {
      cluster.black_hole();
      std::this_thread::sleep_for(200ms);
      cluster.heal();
    }
  }
}

TEST(Soak, LeavesNothingBehind) {
  auto cluster = testing::start_cluster();
  std::atomic<std::int64_t> slowest_ms = 0;
  std::optional<Use> before;
  int faults = 0;
  // The first round fills what is kept for good: cpprestsdk's threads, malloc's arenas, caches.
  for (const int count : {2 * kThreads, times}) {
    {
      const Client client = Client::open(cluster.options()).or_throw();
      std::jthread flapping([&](const std::stop_token& stop) { flap(cluster, stop, faults); });
      make_all(client, count, slowest_ms);
    }
    Use now;
    const auto allowed = [&] {
      return kGrowthAlways + kGrowthBytes * static_cast<std::size_t>(times) * objects().size();
    };
    const auto back = [&] {
      return !before || (now.threads <= before->threads && now.descriptors <= before->descriptors &&
                         now.heap <= before->heap + allowed());
    };
    const auto settled = Steady::now() + (before ? 60s : 2s);  // revocations go on in the background for a while
    while ((!before || !back()) && Steady::now() < settled) {
      std::this_thread::sleep_for(50ms);
      now = Use();
    }
    if (before) {
      std::cout << times << " of each of " << objects().size() << " objects through " << faults
                << " faults: " << *before << " before, " << now << " after; the slowest took " << slowest_ms << " ms\n";
      EXPECT_TRUE(back());
    }
    before = now;
  }
}

}  // namespace
}  // namespace conclave

int main(int argc, char** argv) {
  ::testing::InitGoogleTest(&argc, argv);
  if (argc > 1) conclave::times = std::atoi(argv[1]);
  return RUN_ALL_TESTS();
}
