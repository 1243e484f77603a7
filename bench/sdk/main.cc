// What a call of the SDK takes, one at a time.
//
//   sdk_bench http://127.0.0.1:2379      a line each: name, calls/s, p50, p99
#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdio>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "conclave/conclave.h"
#include "raw_http.h"

namespace {

using Clock = std::chrono::steady_clock;

double micros(Clock::time_point from, Clock::time_point to) {
  return std::chrono::duration<double, std::micro>(to - from).count();
}

void print(const char* name, std::vector<double> samples) {
  double total = 0;
  for (const double sample : samples) total += sample;
  std::sort(samples.begin(), samples.end());
  const std::size_t n = samples.size();
  std::printf("%-12s %8.0f/s  p50 %.0f us  p99 %.0f us\n", name, 1e6 * static_cast<double>(n) / total, samples[n / 2],
              samples[n * 99 / 100]);
}

template <class Call>
void measure(const char* name, int rounds, Call&& call) {
  std::vector<double> samples;
  for (int i = 0; i < rounds; ++i) {
    const auto begin = Clock::now();
    call();
    samples.push_back(micros(begin, Clock::now()));
  }
  print(name, std::move(samples));
}

// From the begin of a put until its event is at hand.
void measure_watch(const conclave::Client& client, std::size_t rounds) {
  auto watch = conclave::Watch::open(client, {.key = "bench/w"}).or_throw();
  watch.wait_ready().or_throw();
  std::mutex mutex;
  std::condition_variable arrived;
  std::size_t events = 0;
  Clock::time_point when;
  const std::jthread watcher([&] {
    for (std::size_t seen = 0; seen < rounds;) {
      seen += watch.next().or_throw().events.size();
      const std::lock_guard guard(mutex);
      events = seen;
      when = Clock::now();
      arrived.notify_all();
    }
  });
  std::vector<double> samples;
  for (std::size_t i = 1; i <= rounds; ++i) {
    const auto begin = Clock::now();
    client.put("bench/w", "v").or_throw();
    std::unique_lock guard(mutex);
    arrived.wait(guard, [&] { return events >= i; });
    samples.push_back(micros(begin, when));
  }
  print("watch", std::move(samples));
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::fprintf(stderr, "usage: sdk_bench URL\n");
    return 2;
  }
  auto client = conclave::Client::open({.endpoints = {argv[1]}}).or_throw();
  measure("put", 2000, [&] { client.put("bench/k", "v").or_throw(); });
  measure("get", 2000, [&] { client.get("bench/k").or_throw(); });

  auto session = conclave::Session::open(client, {.ttl = std::chrono::seconds(60)}).or_throw();
  const conclave::Mutex mutex{session, "bench/lock"};
  measure("lock+unlock", 1000, [&] { mutex.lock().or_throw().unlock().or_throw(); });
  measure_watch(client, 500);

  RawHttp raw(argv[1]);
  measure("raw put", 2000, [&] { raw.post("/v3/kv/put", R"({"key":"YmVuY2gvaw==","value":"dg=="})"); });
  measure("raw get", 2000, [&] { raw.post("/v3/kv/range", R"({"key":"YmVuY2gvaw=="})"); });
} catch (const conclave::Exception& error) {
  std::fprintf(stderr, "sdk_bench: %s\n", error.what());
  return 1;
}
