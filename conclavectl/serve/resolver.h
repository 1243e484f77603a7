// Resolves host names without blocking the caller.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace serve {

// Runs getaddrinfo() on threads that start on demand and end when idle. It caches nothing, but concurrent lookups of
// one name share a call. Thread-safe.
class Resolver {
 public:
  struct Result {
    std::vector<std::string> addresses = {};  // distinct IPv4 and IPv6 addresses, in the system's order of preference
    int error = 0;                            // an EAI_* code if there are no addresses
    std::string canonical_name = {};          // after search domains and aliases
  };
  using Callback = std::function<void(const Result&)>;
  using Lookup = std::function<Result(const std::string& host)>;

  static constexpr int kMaxPending = 16384;  // calls of resolve() that have no result yet

  // Tests replace getaddrinfo() with `lookup`, a call of which may outlive the resolver.
  explicit Resolver(int threads_max, Lookup lookup = nullptr);
  // Waits for running callbacks, but not for lookups, whose callbacks it drops. A callback must not call it.
  ~Resolver();
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  // Calls `done` later, on one of the resolver's threads. Returns false instead if kMaxPending is reached or no thread
  // can be started.
  [[nodiscard]] bool resolve(std::string host, Callback done);

 private:
  struct State;
  std::shared_ptr<State> state_;  // shared with the threads, because getaddrinfo() cannot be canceled
};

}  // namespace serve
