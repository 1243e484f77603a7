// The fault matrix: what each object of the SDK says when something happens to the cluster, within which time, and what
// is true afterwards. The table is data (fault_matrix_table.cc); the test holds the SDK against it, and the page
// docs/use/sdk/faults.md is made from it.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "conclave/client.h"

namespace conclave::matrix {

using Clock = std::chrono::steady_clock;

enum class Verdict : std::uint8_t {
  kGoesOn,  // the program is told nothing, for nothing was lost
  kAnew,    // it is told of an interruption; the SDK makes good for it
  kLost,    // it is told of a loss for good
};

// The order of the columns.
enum Object : std::size_t {
  kWatch,
  kSession,
  kMutex,
  kElection,
  kRegistry,
  kDiscovery,
  kConfig,
  kInformer,
  kC,
  kWatchOnly,
  kLockWaiter,
  kReopening,
  kObjects
};

struct Cell {
  Verdict verdict = Verdict::kGoesOn;
  int ttls = 0;  // the limit: so many TTLs and so many seconds
  int seconds = 0;
  bool operator==(const Cell&) const = default;
};

struct Fault {
  std::string id = {};  // of the test, too
  std::string name = {};
  std::string what = {};         // done to the cluster
  std::chrono::seconds ttl{10};  // of everything under test
  std::array<Cell, kObjects> cells = {};
};

const std::vector<Fault>& table();
std::string page();

// One object under test. The constructor returns when it works.
class Probe {
 public:
  virtual ~Probe() = default;
  struct Seen {
    Verdict verdict = Verdict::kGoesOn;
    Clock::time_point at = {};  // of the loss, or when it was seen to work
    std::string trouble = {};   // what else is wrong
  };
  // While the fault lasts, if others reach the cluster.
  virtual void meanwhile(const Client&) {}
  // Afterwards; `expected` says what to wait for. `other` is a client that nothing was done to.
  virtual Seen look(Verdict expected, const Client& other, Clock::time_point until) = 0;
};

using MakeProbe =
    std::function<std::unique_ptr<Probe>(const Client& client, const Client& other, std::chrono::seconds ttl)>;

std::unique_ptr<Probe> watch_probe(const Client& client, const Client& other, std::chrono::seconds ttl);
std::unique_ptr<Probe> session_probe(const Client& client, const Client& other, std::chrono::seconds ttl);
std::unique_ptr<Probe> mutex_probe(const Client& client, const Client& other, std::chrono::seconds ttl);
std::unique_ptr<Probe> election_probe(const Client& client, const Client& other, std::chrono::seconds ttl);
std::unique_ptr<Probe> registry_probe(const Client& client, const Client& other, std::chrono::seconds ttl);
std::unique_ptr<Probe> discovery_probe(const Client& client, const Client& other, std::chrono::seconds ttl);
std::unique_ptr<Probe> config_probe(const Client& client, const Client& other, std::chrono::seconds ttl);
std::unique_ptr<Probe> informer_probe(const Client& client, const Client& other, std::chrono::seconds ttl);
// Each of these two needs a client that nothing else uses.
std::unique_ptr<Probe> watch_only_probe(const Client& client, const Client& other, std::chrono::seconds ttl);
std::unique_ptr<Probe> lock_waiter_probe(const Client& client, const Client& other, std::chrono::seconds ttl);
std::unique_ptr<Probe> reopening_probe(const Client& client, const Client& other, std::chrono::seconds ttl);
// In sdk/c/tests. It opens a client of its own, from the endpoints.
std::unique_ptr<Probe> c_probe(const std::vector<std::string>& endpoints, std::chrono::seconds ttl);

// What is left until then, for a call.
inline CallOptions rest(Clock::time_point until) {
  return {.timeout = std::chrono::ceil<std::chrono::milliseconds>(until - Clock::now())};
}

}  // namespace conclave::matrix
