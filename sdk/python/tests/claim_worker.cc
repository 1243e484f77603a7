// A worker of claim_faults_test.py. It runs until it is killed.
#include <conclave/conclave.h>

#include <iostream>
#include <thread>

using namespace std::chrono_literals;

int main() try {
  const auto client = conclave::Client::open(conclave::ClientOptions::from_environment().or_throw()).or_throw();
  const auto session =
      conclave::Session::open(client, {.ttl = 2s, .call = {.timeout = 10min}, .reopen = true}).or_throw();
  while (true) {
    conclave::Claim job = conclave::Queue(client, "jobs").claim(session).or_throw();
    std::this_thread::sleep_for(30ms);
    conclave::Txn result;
    result.then(conclave::op::put("done/" + job.value(), "C++ " + std::to_string(job.attempts())));
    (void)job.complete(result);  // after an error, the item is either completed or claimed again
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
