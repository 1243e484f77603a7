// The client of outcomes.py; go/outcomes.go does the same with etcd's client. It writes until stdin closes, and prints
// a line "KIND ID OUTCOME" for each write. This file must also compile with the SDK of release 0.3.0.
//   outcomes_client ENDPOINTS
#include <conclave/conclave.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <stop_token>
#include <string>
#include <thread>

namespace {

template <class T>
const char* outcome_of(const conclave::Result<T>& result) {
  if (result) return "ok";
  return result.error().outcome == conclave::Outcome::kMayHaveHappened ? "unknown" : "failed";
}

void report(const char* kind, const std::string& id, const char* outcome) {
  std::printf("%s %s %s\n", kind, id.c_str(), outcome);
}

std::jthread repeat(const std::function<void(const std::string& id)>& write) {
  return std::jthread([write](const std::stop_token& stop) {
    for (long id = 0; !stop.stop_requested(); ++id) {
      write(std::to_string(id));
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
  });
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) return std::fputs("usage: outcomes_client ENDPOINTS\n", stderr), 2;
  setenv("CONCLAVE_ENDPOINTS", argv[1], 1);
  const auto client = conclave::Client::open(conclave::ClientOptions::from_environment().or_throw()).or_throw();
  const conclave::Queue queue{client, "queue"};

  const auto puts = repeat([&](const std::string& id) { report("put", id, outcome_of(client.put("put/" + id, ""))); });
  const auto swaps = repeat([&](const std::string& id) {
    const std::string key = "swap/" + id;
    const auto done =
        client.commit(conclave::Txn().when(conclave::compare::missing(key)).then(conclave::op::put(key, "")));
    report("swap", id, done && !done->succeeded ? "failed" : outcome_of(done));
  });
  const auto pops = repeat([&](const std::string& id) {
    const conclave::Status pushed = queue.push(id);
    report("push", id, outcome_of(pushed));
    if (!pushed) return;
    const auto item = queue.try_pop();
    report("pop", item.value_or(std::nullopt).value_or("-"), item && !*item ? "failed" : outcome_of(item));
  });
  (void)std::getchar();
}
