// Writes through busy, mostly idle and new connections until its input ends (graceful_stop_test.py starts it).
// Prints each failed call, and then the number of successful ones. The environment has the client's settings.
#include <atomic>
#include <chrono>
#include <cstdio>
#include <string>
#include <thread>
#include <vector>

#include "conclave/client.h"

int main() try {
  auto options = conclave::ClientOptions::from_environment().or_throw();
  options.log = [](const conclave::LogLine&) {};
  std::atomic<long> succeeded = 0;
  const auto write = [&](const std::stop_token& stop, std::chrono::milliseconds pause, int calls_per_client) {
    while (!stop.stop_requested()) {
      const auto client = conclave::Client::open(options).or_throw();  // starts with a random endpoint
      for (int i = 0; i < calls_per_client && !stop.stop_requested(); ++i) {
        if (const auto put = client.put("k", "v")) {
          ++succeeded;
        } else {
          std::puts(to_string(put.error()).c_str());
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
