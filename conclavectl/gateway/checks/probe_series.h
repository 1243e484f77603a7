// Turns the successive outcomes of one check into results.
#pragma once

#include <chrono>
#include <optional>

#include "gateway/definition/definition.h"
#include "probe/runner.h"

namespace gateway {

struct ProbeResult {
  probe::Outcome outcome = {};
  std::optional<conclave::Health> health = std::nullopt;  // empty below the check's thresholds
  bool may_deregister = false;                            // the failure is not the gateway's own
};

// When the latest probes began that show that this gateway's network and resolver work.
struct Connectivity {
  std::chrono::steady_clock::time_point reached = {};
  std::chrono::steady_clock::time_point resolved = {};
};

class ProbeSeries {
 public:
  // `outcome` is not inconclusive.
  ProbeResult add(const ActiveCheck& check, const probe::Outcome& outcome, const Connectivity& connectivity,
                  std::chrono::steady_clock::time_point now);

 private:
  int streak_ = 0;     // consecutive successes, or, if negative, failures
  int witnessed_ = 0;  // failures of the streak that followed a sign of connectivity
  std::chrono::steady_clock::time_point previous_ = {};
};

}  // namespace gateway
