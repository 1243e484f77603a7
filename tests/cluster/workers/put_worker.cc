// Writes through busy, mostly idle and new connections until its input ends (graceful_stop_test.py starts it).
// Prints each failed call with its start (UTC) and duration, and then the number of successful ones. The environment
// has the client's settings.
#include <atomic>
#include <chrono>
#include <cstdio>
#include <string>
#include <thread>
#include <vector>

#include "conclave/client.h"

namespace {

using Clock = std::chrono::system_clock;

void print_failure(Clock::time_point began, const conclave::Error& error) {
  const std::chrono::hh_mm_ss time(std::chrono::floor<std::chrono::milliseconds>(began.time_since_epoch()) %
                                   std::chrono::days(1));
  std::printf("%02ld:%02ld:%02ld.%03ld, after %.3f s: %s\n", time.hours().count(), time.minutes().count(),
              time.seconds().count(), time.subseconds().count(),
              std::chrono::duration<double>(Clock::now() - began).count(), to_string(error).c_str());
}

}  // namespace

int main() try {
  auto options = conclave::ClientOptions::from_environment().or_throw();
  options.log = [](const conclave::LogLine&) {};
  std::atomic<long> succeeded = 0;
  const auto write = [&](const std::stop_token& stop, std::chrono::milliseconds pause, int calls_per_client) {
    while (!stop.stop_requested()) {
      const auto client = conclave::Client::open(options).or_throw();  // starts with a random endpoint
      for (int i = 0; i < calls_per_client && !stop.stop_requested(); ++i) {
        const auto began = Clock::now();
        if (const auto put = client.put("k", "v")) {
          ++succeeded;
        } else {
          print_failure(began, put.error());
        }
        std::this_thread::sleep_for(pause);
      }
    }
  };
  std::vector<std::jthread> writers;
  for (int i = 0; i < 8; ++i) {
    writers.emplace_back(write, std::chrono::milliseconds(0), 200);
    writers.emplace_back(write, std::chrono::milliseconds(20 + 15 * i), 10);
  }
  writers.emplace_back(write, std::chrono::milliseconds(0), 1);
  (void)std::getchar();
  for (auto& writer : writers) writer.request_stop();
  writers.clear();
  std::printf("%ld\n", succeeded.load());
} catch (const conclave::Exception& error) {
  std::fprintf(stderr, "put_worker: %s\n", error.what());
  return 1;
}
