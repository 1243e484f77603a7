// Tickets of a help desk: whoever is free takes the most urgent one, and of equally urgent ones the oldest.
//
//   help_desk open PRIORITY TICKET...      endpoints from CONCLAVE_ENDPOINTS, else http://127.0.0.1:2379
//   help_desk solve [TICKETS]              TICKETS: how many (default: until stopped)
//
// PRIORITY: 1, the most urgent, to 65535. An unsolved ticket returns to its place when its worker stops.
#include <conclave/conclave.h>

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <iostream>
#include <limits>
#include <mutex>
#include <string>

using namespace std::chrono_literals;

namespace {

// Told to stop before it had a ticket.
bool gave_up(const conclave::Error& error) {
  return error.code == conclave::Code::kCancelled && error.outcome == conclave::Outcome::kNothingHappened;
}

// Waits, unless it is told to stop: false then.
bool work_for(std::chrono::milliseconds time, std::stop_token stop) {
  std::mutex mutex;
  std::condition_variable_any wake;
  std::unique_lock lock{mutex};
  return !wake.wait_for(lock, stop, time, [&] { return stop.stop_requested(); });
}

conclave::Status solve(const conclave::Client& client, const conclave::PriorityQueue& tickets, long count,
                       std::stop_token stop) {
  const auto session = conclave::Session::open(client, {.reopen = true}).or_throw();
  for (long i = 0; i < count; ++i) {
    auto ticket = tickets.claim(session, {.stop = stop});  // waits for one
    if (!ticket && gave_up(ticket.error())) return {};
    if (!ticket) return conclave::fail(ticket.error());
    std::cout << ticket->value() << ": begun" << std::endl;
    if (!work_for(100ms, stop)) return ticket->release();
    if (auto solved = ticket->complete(); !solved) return conclave::fail(solved.error());
    std::cout << ticket->value() << ": solved" << std::endl;
  }
  return {};
}

}  // namespace

int main(int argc, char** argv) try {
  conclave::ShutdownSignal shutdown;  // first: SIGINT and SIGTERM become a stop token
  const std::string what = argc > 1 ? argv[1] : "";
  const bool opens = what == "open" && argc > 3;
  const long number = argc > 2 ? std::stol(argv[2]) : std::numeric_limits<long>::max();
  if ((!opens && (what != "solve" || argc > 3)) || (opens && (number < 1 || number > 65535))) {
    std::cerr << "usage: help_desk open PRIORITY TICKET... | solve [TICKETS]\n";
    return 2;
  }
  auto client = conclave::Client::open(conclave::ClientOptions::from_environment().or_throw()).or_throw();
  const conclave::PriorityQueue tickets{client, "tickets"};
  if (opens) {
    for (int i = 3; i < argc; ++i) tickets.push(argv[i], static_cast<std::uint16_t>(number)).or_throw();
    return 0;
  }
  if (auto done = solve(client, tickets, number, shutdown.token()); !done) {
    std::cerr << to_string(done.error()) << '\n';
    return 1;
  }
} catch (const std::exception& e) {
  std::cerr << e.what() << '\n';
  return 1;
}
