// What a Consul client registered. It outlives the instance's record, so that a late heartbeat can restore that.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "conclave/discovery.h"

namespace gateway {

struct TtlCheck {
  std::string id = {};
  std::string name = {};
  std::string notes = {};
  std::chrono::seconds ttl{};
  std::chrono::seconds retention{};  // how long the definition stays after the TTL has expired
  conclave::HealthLevel initial = conclave::HealthLevel::kCritical;  // not stored
};

struct Definition {
  conclave::Instance instance = {};  // `draining` stands for maintenance mode
  int warning_weight = 0;
  std::string maintenance_reason = {};
  std::optional<TtlCheck> check = std::nullopt;
  std::string registered_from = {};  // the caller's host
  // The hosts of instances that were refused this ID, or lost it. They must not act on this instance.
  std::vector<std::string> rivals = {};
};

}  // namespace gateway
