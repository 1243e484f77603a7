// Many concurrent calls of each recipe, for the tests of request counts and for bench/sdk/bursts.cc. Uses only the
// public API of release 0.4.0.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/client.h"
#include "conclave/session.h"

namespace conclave::testing {

// Callers that are spread evenly over some clients, each with one session.
class Crowd {
 public:
  Crowd(const ClientOptions& options, int clients, int callers);

  int size() const { return size_; }
  const Client& client(int caller) const { return clients_[static_cast<std::size_t>(caller) % clients_.size()]; }
  const Session& session(int caller) const { return sessions_[static_cast<std::size_t>(caller) % sessions_.size()]; }

  // The requests that the clients have sent, except for leases and watches.
  std::int64_t requests() const;
  void await_silence() const;  // returns once no more requests complete

  // Each call that a burst starts ends with one finish(). Thread-safe.
  void finish(const Status& status);
  void await(int calls);        // until so many more have finished
  std::vector<Error> errors();  // of the calls so far

 private:
  const int size_;
  std::vector<Client> clients_;
  std::vector<Session> sessions_;
  std::mutex mutex_;  // guards the following; the condition variable needs a std::mutex
  std::condition_variable changed_;
  int finished_ = 0;
  std::vector<Error> errors_;
};

struct Burst {
  std::string_view name;
  // Makes one call for each caller on an unused name, and returns when all have finished.
  std::function<void(Crowd&, const std::string& name)> run;
  bool needs_threads = false;  // one for each caller
};

const std::vector<Burst>& bursts();

}  // namespace conclave::testing
