// Holds a mutex or an election of the SDK as go/hold.go does with etcd's Go client (exclusion_test.py starts both).
//
//   holder lock|elect URL NAME COUNT [VALUE]   a line per hold: "token begin_ns end_ns"
//   holder observe URL NAME                    a line per leader seen, until the input ends: "token value"
//
// released_exclusion_test.py also compiles this file with the SDK of every released version.
#include <time.h>

#include <chrono>
#include <cstdio>
#include <iostream>
#include <optional>
#include <string>
#include <utility>

#include "conclave/conclave.h"

namespace {

long long now_ns() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);  // the same for all processes of a machine
  return now.tv_sec * 1'000'000'000LL + now.tv_nsec;
}

// Asks the server once while it holds, so that a hold takes its time.
template <class Held>
void hold(const conclave::Client& client, const Held& held) {
  const long long begin = now_ns();
  const auto found = client.get(held.key()).or_throw();
  if (!found || found->create_revision != conclave::Revision{number(held.token())})
    throw conclave::Exception(
        {conclave::Code::kInternal, conclave::Outcome::kNothingHappened, "not the key of its token"});
  conclave::Txn txn;  // a commit may rewrite the holder's key, which waiters and observers see
  txn.then(conclave::op::put("last-holder", held.key()));
  (void)held.commit(txn).or_throw();
  std::printf("%lld %lld %lld\n", static_cast<long long>(number(held.token())), begin, now_ns());
}

void observe(const conclave::Client& client, const std::string& name) {
  const auto print = [](const std::optional<conclave::Leader>& leader) {
    if (leader) std::cout << number(leader->token) << ' ' << leader->value << '\n';
  };
  const auto view = conclave::LeaderView::open(client, {.election = name, .on_change = print}).or_throw();
  (void)std::getchar();
}

}  // namespace

int main(int argc, char** argv) try {
  const bool observes = argc == 4 && std::string(argv[1]) == "observe";
  if (!observes && argc != 5 && argc != 6) {
    std::fprintf(stderr, "usage: holder lock|elect URL NAME COUNT [VALUE] | observe URL NAME\n");
    return 2;
  }
  auto client = conclave::Client::open({.endpoints = {argv[2]}}).or_throw();
  if (observes) {
    observe(client, argv[3]);
    return 0;
  }
  auto session = conclave::Session::open(client, {.ttl = std::chrono::seconds(10)}).or_throw();
  const conclave::Mutex mutex{session, argv[3]};
  const conclave::Election election{session, argv[3]};
  for (int i = 0, count = std::stoi(argv[4]); i < count; ++i) {
    if (std::string(argv[1]) == "lock") {
      auto lock = mutex.lock().or_throw();
      hold(client, lock);
      lock.unlock().or_throw();
    } else {
      auto mine = election.campaign(argc == 6 ? argv[5] : "c++").or_throw();
      hold(client, mine);
      mine.resign().or_throw();
    }
  }
} catch (const conclave::Exception& error) {
  std::fprintf(stderr, "holder: %s\n", error.what());
  return 1;
}
