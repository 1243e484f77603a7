// Runs one workload of run.py through the SDK, checks its results, and prints its figures as a JSON object.
// go/ does the same with the other systems' clients. This file must also compile with the SDK of release 0.2.0.
//   orders_client ENDPOINTS WORKLOAD THREADS WARM_UP_SECONDS SECONDS
#include <conclave/conclave.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <functional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

constexpr int kListedKeys = 1000;
constexpr int kResidentInstances = 10;
constexpr std::chrono::milliseconds kQuiet{60};  // longer than the 50 ms for which a view batches further changes

struct Run {
  std::string workload;
  int threads;
  Seconds warm_up, duration;
};

void check(bool ok, const char* failure) {
  if (ok) return;
  std::fprintf(stderr, "%s\n", failure);
  std::_Exit(1);
}

conclave::Client open_client() {
  return conclave::Client::open(conclave::ClientOptions::from_environment().or_throw()).or_throw();
}

template <typename Lock>
constexpr bool kCanFuse = requires(Lock lock, conclave::Txn txn) {
  lock.commit_and_unlock(txn);
};

template <typename Lock>
void commit_and_unlock(Lock& lock, const conclave::Txn& txn) {
  if constexpr (kCanFuse<Lock>) lock.commit_and_unlock(txn).or_throw();
}

// Calls `step` in a loop on every thread, with a new id each time. Returns the number of calls, warm-up included.
long measure_rate(const Run& run, const std::function<void(int thread, const std::string& id)>& step) {
  std::atomic<long> started = 0, finished = 0;
  std::vector<std::jthread> workers;
  for (int thread = 0; thread < run.threads; ++thread) {
    workers.emplace_back([&, thread](const std::stop_token& stop) {
      for (; !stop.stop_requested(); ++finished) step(thread, std::to_string(started++));
    });
  }
  std::this_thread::sleep_for(run.warm_up);
  const auto begin = Clock::now();
  const auto cpu = std::clock();
  const long before = finished;
  std::this_thread::sleep_for(run.duration);
  const auto count = static_cast<double>(finished - before);
  check(count > 0, "no operation finished");
  std::printf("{\"rate\": %f, \"cpu\": %f}\n", count / Seconds(Clock::now() - begin).count(),
              1e6 * static_cast<double>(std::clock() - cpu) / CLOCKS_PER_SEC / count);
  for (std::jthread& worker : workers) worker.request_stop();
  workers.clear();
  return finished;
}

long count_keys(const conclave::Client& client, const std::string& prefix) {
  return client.range({.key = prefix, .prefix = true, .count_only = true}).or_throw().count;
}

void run_keys(const Run& run, const conclave::Client& client, const std::string& value) {
  for (int i = 0; i < (run.workload == "list" ? kListedKeys : 1); ++i)
    client.put("keys/" + std::to_string(i), value).or_throw();
  const long count = measure_rate(run, [&](int, const std::string& id) {
    if (run.workload == "put") {
      client.put("orders/" + id, value).or_throw();
    } else if (run.workload == "get") {
      const auto found = client.get("keys/0").or_throw();
      check(found && found->value == value, "get returned a wrong value");
    } else {
      const auto kvs = client.range({.key = "keys/", .prefix = true}).or_throw().kvs;
      check(kvs.size() == kListedKeys && kvs.back().value == value, "list returned wrong keys");
    }
  });
  if (run.workload == "put") check(count_keys(client, "orders/") == count, "wrong number of orders stored");
}

void run_locks(const Run& run, const conclave::Client& client, const std::string& value) {
  const bool hot = run.workload == "hot";
  std::vector<conclave::Session> sessions;
  for (int i = 0; i < (hot ? run.threads : 1); ++i) sessions.push_back(conclave::Session::open(client).or_throw());
  std::atomic<int> holders = 0;
  const long count = measure_rate(run, [&](int thread, const std::string& id) {
    const std::string name = hot ? "hot" : run.workload == "reuse" ? std::to_string(thread) : id;
    auto lock = conclave::Mutex{sessions[hot ? thread : 0], "locks/" + name}.lock().or_throw();
    conclave::Txn txn;
    txn.then(conclave::op::put("orders/" + id, value));
    if (run.workload == "fused") return commit_and_unlock(lock, txn);
    if (hot) check(++holders == 1, "two threads hold the lock");
    lock.commit(txn).or_throw();
    if (hot) --holders;
    lock.unlock().or_throw();
  });
  check(count_keys(client, "orders/") == count, "wrong number of orders stored");
  check(count_keys(client, "locks/") == 0, "a lock was not released");
}

// Registers and removes one instance after another, and times each until a second client's view has it.
void run_discovery(const Run& run, const conclave::Client& client) {
  std::atomic<int> listed = 0;
  std::atomic<Clock::time_point> listed_at;
  const auto on_change = [&](const auto& list) {
    const auto size = static_cast<int>(list->instances.size());
    if (size == listed) return;
    listed_at = Clock::now();
    listed = size;
    listed.notify_one();
  };
  const auto wait_for = [&](int size) {
    for (int now = listed; now != size; now = listed) listed.wait(now);
  };
  const auto watcher = open_client();
  const auto view =
      conclave::Discovery::open(watcher, {.service = "orders", .on_change = on_change, .settle = {}}).or_throw();
  conclave::Registry registry{client};
  int next_id = 0;
  const auto add = [&] {
    return registry.add({.service = "orders", .id = std::to_string(next_id++), .address = "127.0.0.1", .port = 8080})
        .or_throw();
  };
  std::vector<conclave::Registration> residents;
  for (int i = 0; i < kResidentInstances; ++i) residents.push_back(add());
  wait_for(kResidentInstances);

  std::vector<double> ms;
  const auto warm = Clock::now() + run.warm_up;
  while (Clock::now() < warm + run.duration) {
    const bool measured = Clock::now() >= warm;
    if (measured && run.workload == "discover") std::this_thread::sleep_for(kQuiet);
    const auto begin = Clock::now();
    auto instance = add();
    wait_for(kResidentInstances + 1);
    if (measured) ms.push_back(1000 * Seconds(listed_at.load() - begin).count());
    instance.wait_ready().or_throw();
    instance.close().or_throw();
    wait_for(kResidentInstances);
  }
  check(!ms.empty(), "no operation finished");
  std::ranges::sort(ms);
  std::printf("{\"median\": %f, \"p99\": %f}\n", ms[ms.size() / 2], ms[ms.size() * 99 / 100]);
}

}  // namespace

int main(int argc, char** argv) {
  check(argc == 6, "usage: orders_client ENDPOINTS WORKLOAD THREADS WARM_UP_SECONDS SECONDS");
  setenv("CONCLAVE_ENDPOINTS", argv[1], 1);
  const Run run{argv[2], std::stoi(argv[3]), Seconds(std::stod(argv[4])), Seconds(std::stod(argv[5]))};
  const std::string& workload = run.workload;
  const std::string value(256, 'v');
  const auto client = open_client();
  if (workload == "fused" && !kCanFuse<conclave::Lock>) {
    std::puts("{}");
  } else if (workload == "order" || workload == "fused" || workload == "reuse" || workload == "hot") {
    run_locks(run, client, value);
  } else if (workload == "put" || workload == "get" || workload == "list") {
    run_keys(run, client, value);
  } else {
    check(workload == "discover" || workload == "churn", "unknown workload");
    run_discovery(run, client);
  }
}
