// The clients of login_storm_test.py: login_crowd FIRST END USERS PASSWORD_DIRECTORY ENDPOINT...
// Each has a session and alternates between a write and a read. Each line of input prints the totals.
#include <atomic>
#include <chrono>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include "conclave/client.h"
#include "conclave/session.h"

namespace {

using namespace std::chrono_literals;

struct Totals {
  std::atomic<int> sessions, lost, calls, failed, logins, refused_logins, keepalives;
};

void run_client(const std::stop_token& stop, conclave::ClientOptions options, const std::string& key, Totals& totals) {
  options.log = [](const conclave::LogLine&) {};
  options.on_call = [&totals](const conclave::CallReport& report) {
    if (report.method == "auth/authenticate") ++(report.error ? totals.refused_logins : totals.logins);
    if (report.method == "lease/keepalive" && !report.error) ++totals.keepalives;
  };
  const auto client = conclave::Client::open(std::move(options)).or_throw();
  const auto session = conclave::Session::open(client, {.call = {.timeout = 5min}}).or_throw();
  const std::stop_callback on_lost(session.lost(), [&totals] { ++totals.lost; });
  ++totals.sessions;
  const auto count = [&totals](const auto& result) {
    ++totals.calls;
    if (!result && ++totals.failed <= 5) std::cerr << to_string(result.error()) + "\n";
    std::this_thread::sleep_for(1s);
  };
  while (!stop.stop_requested()) {
    count(client.put(key, "value", {.lease = session.lease()}));
    count(client.get(key));
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 6) return 2;
  Totals totals;
  std::vector<std::jthread> threads;
  for (int i = std::stoi(argv[1]); i < std::stoi(argv[2]); ++i) {
    const std::string user = "user" + std::to_string(i % std::stoi(argv[3]));
    const conclave::ClientOptions options{
        .endpoints = {argv + 5, argv + argc}, .user = user, .password_file = argv[4] + ("/" + user)};
    threads.emplace_back(run_client, options, "app/" + std::to_string(i), std::ref(totals));
  }
  for (std::string line; std::getline(std::cin, line);) {
    std::cout << "sessions=" << totals.sessions << " lost=" << totals.lost << " calls=" << totals.calls
              << " failed=" << totals.failed << " logins=" << totals.logins
              << " refused_logins=" << totals.refused_logins << " keepalives=" << totals.keepalives << '\n'
              << std::flush;
  }
  for (std::jthread& thread : threads) thread.request_stop();
}
