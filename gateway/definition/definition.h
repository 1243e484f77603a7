// What a Consul client registered. It outlives the instance's record, so that a late heartbeat can restore that.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "conclave/discovery.h"
#include "probe/target.h"

namespace gateway {

struct NamedCheck {
  std::string id = {};
  std::string name = {};
  std::string notes = {};
  std::chrono::seconds retention{};  // how long the instance stays after this check has failed; zero: without limit
  conclave::Health health = conclave::Health::critical("");
};

// Its health is stored in the definition only beside active checks. Otherwise it is the record's.
struct TtlCheck : NamedCheck {
  std::chrono::seconds ttl{};
};

struct ActiveCheck : NamedCheck {
  probe::Target target = {};
  std::chrono::seconds interval{};
  int successes = 0;                  // consecutive results that make it pass
  int failures = 0;                   // and fail
  std::int64_t failing_since_ms = 0;  // zero unless a probe has failed since the last registration
  // The host and the --check-networks of the gateway that accepted it.
  std::string gateway_host = {};
  std::string networks = {};
};

struct Checks {
  std::optional<TtlCheck> ttl = std::nullopt;
  std::vector<ActiveCheck> active = {};

  bool empty() const { return !ttl && active.empty(); }
  bool only_active() const { return !ttl && !active.empty(); }
  bool has(const std::string& id) const {
    return (ttl && ttl->id == id) || std::ranges::count(active, id, &ActiveCheck::id) != 0;
  }
  void remove(const std::string& id) {
    if (ttl && ttl->id == id) ttl.reset();
    std::erase_if(active, [&](const ActiveCheck& check) { return check.id == id; });
  }
};

struct Definition {
  conclave::Instance instance = {};  // `draining` stands for maintenance mode
  int warning_weight = 0;
  std::string maintenance_reason = {};
  Checks checks = {};
  std::string registered_from = {};  // the caller's host
  std::string registered_by = {};    // the caller's user
  // The hosts of instances that were refused this ID or CheckID, or lost it. They must not act on this instance.
  std::vector<std::string> rivals = {};
  // The other users that have had the same ID or CheckID. Their requests mean their own instance, even once it is gone.
  std::vector<std::string> shared_with = {};
  bool scoped = false;  // another user has the same ID or CheckID, so its keys include the service

  // The instance as it is listed while it has no record.
  conclave::Instance expired() const {
    conclave::Instance listed = instance;
    listed.health = conclave::Health::critical("TTL expired");
    return listed;
  }
};

struct StoredDefinition : Definition {
  conclave::Revision created{};
  conclave::Revision revision{};
  conclave::LeaseId lease{};
};

}  // namespace gateway
