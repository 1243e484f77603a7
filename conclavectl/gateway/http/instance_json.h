// An instance in the JSON forms of Consul and Prometheus. The text is written directly, because a response can list
// 100,000 instances.
#pragma once

#include <string>
#include <vector>

#include "gateway/view/catalog.h"

namespace gateway {

struct Check {
  std::string id = {};
  std::string name = {};
  std::string type = {};
  conclave::Health health = {};
  std::string notes = {};
};

// Its health, followed by a maintenance check if it is draining or has weight 0.
std::vector<Check> checks_of(const conclave::Instance& instance);

std::string check_json(const conclave::Instance& instance, const Check& check, Index index);
std::string service_json(const conclave::Instance& instance, const Service& service);
std::string node_json(const conclave::Instance& instance, Index index, const std::string& datacenter);
std::string health_entry_json(const conclave::Instance& instance, const Service& service,
                              const std::string& datacenter);
std::string catalog_entry_json(const conclave::Instance& instance, const Service& service,
                               const std::string& datacenter);
std::string prometheus_target_json(const conclave::Instance& instance);

}  // namespace gateway
