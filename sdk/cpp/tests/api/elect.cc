// Leader election.
#include <conclave/candidate.h>
#include <conclave/client.h>
#include <conclave/leader_view.h>
#include <conclave/shutdown.h>

#include <condition_variable>
#include <iostream>
#include <mutex>

using namespace std::chrono_literals;

void run_due_jobs(conclave::Token fence);

int main() try {
  conclave::ShutdownSignal shutdown;
  auto client = conclave::Client::open({.endpoints = {"http://127.0.0.1:2379"}}).or_throw();
  auto candidate = conclave::Candidate::open(client, {
      .election = "elections/scheduler", .value = "10.0.0.7:8080", .ttl = 10s,
      .lead = [](conclave::Leadership& mine, std::stop_token stop) {  // own thread, once per term of office; stop: lost or closing
        std::mutex m;
        std::condition_variable_any wake;
        std::unique_lock lock{m};
        while (!stop.stop_requested()) {
          run_due_jobs(mine.token());
          wake.wait_for(lock, stop, 1s, [] { return false; });
        }
      },  // returning while still leader resigns and campaigns again
      .on_state = [](conclave::CandidateState, const std::string& why) { std::cerr << "election: " + why + '\n'; },
  }).or_throw();
  auto view = conclave::LeaderView::open(client, {
      .election = "elections/scheduler",
      .on_change = [](const std::optional<conclave::Leader>& leader) { std::cerr << "leader: " + (leader ? leader->value : "nobody") + '\n'; },
  }).or_throw();
  shutdown.wait();
}  // ~Candidate: asks `lead` to stop, waits for it, resigns
catch (const conclave::Exception& e) { std::cerr << e.what() << '\n'; return 1; }
