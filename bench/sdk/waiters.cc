// The client's CPU time when many threads of one session wait for one lock. It should grow linearly with their number.
// Uses only the public API of release 0.2.0.
//
//   sdk_waiters http://127.0.0.1:2379...      a line per number of threads
#include <chrono>
#include <cstdio>
#include <ctime>
#include <exception>
#include <latch>
#include <thread>
#include <vector>

#include "conclave/conclave.h"

namespace {

using namespace std::chrono_literals;

constexpr auto kAllWaiting = 500ms;  // from the start of the last thread

// Returns the CPU seconds from the first unlock until each thread has held the lock.
double cpu_seconds(const conclave::Session& session, int threads) {
  const conclave::Mutex mutex{session, "bench/waiters"};
  auto first = mutex.lock().or_throw();
  std::latch started(threads);
  std::vector<std::jthread> waiters;
  waiters.reserve(static_cast<std::size_t>(threads));
  for (int i = 0; i < threads; ++i) {
    waiters.emplace_back([&] {
      started.count_down();
      mutex.lock().or_throw().unlock().or_throw();
    });
  }
  started.wait();
  std::this_thread::sleep_for(kAllWaiting);
  const std::clock_t before = std::clock();
  first.unlock().or_throw();
  waiters.clear();
  return static_cast<double>(std::clock() - before) / CLOCKS_PER_SEC;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 2) {
    std::fputs("usage: sdk_waiters ENDPOINT...\n", stderr);
    return 2;
  }
  try {
    conclave::ClientOptions options;
    options.endpoints.assign(argv + 1, argv + argc);
    options.quiet = true;
    const auto client = conclave::Client::open(options).or_throw();
    const auto session = conclave::Session::open(client, {.ttl = 60s}).or_throw();
    double first_per_thread = 0;
    for (const int threads : {125, 250, 500, 1000}) {
      const double seconds = cpu_seconds(session, threads);
      if (first_per_thread == 0) first_per_thread = seconds / threads;
      std::printf("%4d waiters  client CPU %.2f s  per waiter %.2f times that of the first line\n", threads, seconds,
                  seconds / threads / first_per_thread);
    }
  } catch (const std::exception& error) {
    std::fprintf(stderr, "sdk_waiters: %s\n", error.what());
    return 1;
  }
}
