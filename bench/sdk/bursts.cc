// The requests and CPU time that each recipe needs for a burst of callers. They should grow linearly with their number.
//
//   sdk_bursts ENDPOINT SERVER_PID [BURST...]      a line for each burst and size
#include "support/bursts.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <ctime>
#include <exception>
#include <stdexcept>
#include <string>
#include <vector>

namespace {

using conclave::testing::Burst;
using conclave::testing::Crowd;

struct Size {
  int clients;
  int callers;
  bool continues;  // it has ten times the callers of the previous size
};
constexpr std::array<Size, 5> kSizes{
    {{1, 100, false}, {1, 1000, true}, {1, 10000, true}, {10, 10, false}, {100, 100, true}}};
constexpr int kThreadsMax = 1000;
constexpr int kRepeatsMax = 10;
constexpr int kCallersMeasured = 1000;  // a smaller burst is repeated

// Of one burst.
struct Cost {
  double requests = 0;
  double client_seconds = 0;
  double server_seconds = 0;
  double seconds = 0;

  double cpu_seconds() const { return client_seconds + server_seconds; }
};

double seconds_of(clockid_t clock) {
  timespec time{};
  if (::clock_gettime(clock, &time) != 0) throw std::runtime_error("the server has ended");
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
}

Cost measure(const Burst& burst, Crowd& crowd, clockid_t server) {
  const auto run = [&] { burst.run(crowd, "bursts/" + std::to_string(seconds_of(CLOCK_REALTIME))); };
  const auto now = [&] {
    return Cost{static_cast<double>(crowd.requests()), seconds_of(CLOCK_PROCESS_CPUTIME_ID), seconds_of(server),
                seconds_of(CLOCK_MONOTONIC)};
  };
  const int repeats = std::clamp(kCallersMeasured / crowd.size(), 1, kRepeatsMax);
  if (repeats > 1) run();  // opens the connections
  const Cost before = now();
  for (int i = 0; i < repeats; ++i) run();
  const Cost after = now();
  return {(after.requests - before.requests) / repeats, (after.client_seconds - before.client_seconds) / repeats,
          (after.server_seconds - before.server_seconds) / repeats, (after.seconds - before.seconds) / repeats};
}

// Returns whether all calls have succeeded.
bool report(const Burst& burst, const conclave::ClientOptions& options, clockid_t server) {
  bool succeeded = true;
  Cost previous;
  for (const Size& size : kSizes) {
    if (burst.needs_threads && size.callers > kThreadsMax) continue;
    Crowd crowd(options, size.clients, size.callers);
    const Cost cost = measure(burst, crowd, server);
    std::printf("%-15s %7d %7d %8.3f %9.1f %9.0f %9.0f", std::string(burst.name).c_str(), size.clients, size.callers,
                cost.seconds, cost.requests / size.callers, cost.client_seconds * 1e6 / size.callers,
                cost.server_seconds * 1e6 / size.callers);
    if (size.continues)
      std::printf(" %10.1f %5.1f", cost.requests / previous.requests, cost.cpu_seconds() / previous.cpu_seconds());
    if (const auto errors = crowd.errors(); !errors.empty()) {
      std::printf("  %zu calls failed: %s", errors.size(), to_string(errors.front()).c_str());
      succeeded = false;
    }
    std::puts("");
    std::fflush(stdout);
    previous = cost;
  }
  return succeeded;
}

std::vector<Burst> choose_bursts(const std::vector<std::string>& names) {
  const std::vector<Burst>& all = conclave::testing::bursts();
  std::vector<Burst> chosen;
  for (const std::string& name : names) {
    const auto found = std::ranges::find(all, name, &Burst::name);
    if (found == all.end()) throw std::runtime_error("there is no burst named " + name);
    chosen.push_back(*found);
  }
  return names.empty() ? all : chosen;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) {
    std::fputs("usage: sdk_bursts ENDPOINT SERVER_PID [BURST...]\n", stderr);
    return 2;
  }
  try {
    clockid_t server{};
    if (::clock_getcpuclockid(std::stoi(argv[2]), &server) != 0)
      throw std::runtime_error(std::string("there is no process ") + argv[2]);
    const std::vector<Burst> chosen = choose_bursts({argv + 3, argv + argc});
    conclave::ClientOptions options;
    options.endpoints = {argv[1]};
    options.quiet = true;
    std::puts("                                        ------- for each caller ------ ---- growth ----");
    std::puts("burst           clients callers  seconds  requests client µs server µs   requests   CPU");
    bool succeeded = true;
    for (const Burst& burst : chosen) succeeded = report(burst, options, server) && succeeded;
    return succeeded ? 0 : 1;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "sdk_bursts: %s\n", error.what());
    return 1;
  }
}
