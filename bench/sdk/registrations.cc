// How long 1,000 registrations in one Registry take to become ready, to return after a lost lease, and to leave.
// Uses only the public API of release 0.2.0.
//
//   sdk_registrations http://127.0.0.1:2379...      a line per round
#include <chrono>
#include <cstdio>
#include <ctime>
#include <exception>
#include <string>
#include <thread>
#include <vector>

#include "conclave/conclave.h"

namespace {

using namespace std::chrono_literals;

constexpr int kRegistrations = 1000;
constexpr int kRounds = 3;
constexpr auto kWatchesStart = 500ms;  // counts towards the CPU time, and not towards the next step
constexpr const char* kRecords = "/services/bench/";

template <class Step>
double millis_of(const Step& step) {
  const auto begin = std::chrono::steady_clock::now();
  step();
  return std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - begin).count();
}

void run_round(const conclave::ClientOptions& options) {
  const auto observer = conclave::Client::open(options).or_throw();
  const auto client = conclave::Client::open(options).or_throw();
  std::vector<conclave::Registration> held;
  held.reserve(kRegistrations);
  conclave::Registry registry{client, {.ttl = 60s}};

  const std::clock_t cpu_before = std::clock();
  const double ready = millis_of([&] {
    for (int i = 0; i < kRegistrations; ++i)
      held.push_back(
          registry.add({.service = "bench", .id = std::to_string(i), .address = "10.0.0.1", .port = 80}).or_throw());
    for (const auto& registration : held) registration.wait_ready({.timeout = 120s}).or_throw();
  });
  std::this_thread::sleep_for(kWatchesStart);
  const double cpu = 1000.0 * static_cast<double>(std::clock() - cpu_before) / CLOCKS_PER_SEC;

  const auto lease = observer.range({.key = kRecords, .prefix = true, .limit = 1}).or_throw().kvs.at(0).lease;
  const double again = millis_of([&] {
    conclave::revoke_lease(observer, lease).or_throw();
    while (observer.range({.key = kRecords, .prefix = true, .count_only = true}).or_throw().count < kRegistrations)
      std::this_thread::sleep_for(5ms);
  });
  std::this_thread::sleep_for(kWatchesStart);
  const double closed = millis_of([&] { registry.close().or_throw(); });
  std::printf("ready %.0f ms  client CPU %.0f ms  after a lost lease %.0f ms  close %.0f ms\n", ready, cpu, again,
              closed);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 2) {
    std::fputs("usage: sdk_registrations ENDPOINT...\n", stderr);
    return 2;
  }
  try {
    conclave::ClientOptions options;
    options.endpoints.assign(argv + 1, argv + argc);
    for (int round = 0; round < kRounds; ++round) run_round(options);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "sdk_registrations: %s\n", error.what());
    return 1;
  }
}
