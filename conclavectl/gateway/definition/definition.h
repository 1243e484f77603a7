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

inline constexpr const char* kUnprobedReason = "no gateway runs the check";

struct NamedCheck {
  std::string id = {};
  std::string name = {};
  std::string notes = {};
  std::chrono::seconds retention{};  // how long the instance stays after this check has failed; zero: without limit
  conclave::Health health = conclave::Health::critical("");
  bool separate = false;  // it was added after the registration, so the next one keeps it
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
  int warning_failures = 0;           // and turn to a warning; zero: never
  std::int64_t failing_since_ms = 0;  // zero unless a probe has failed since the last registration
  // The host and the --check-networks of the gateway that accepted it.
  std::string gateway_host = {};
  std::string networks = {};
  bool responds = false;                    // to the last probe, with any status
  bool unprobed = false;                    // no gateway runs it, so `health` is too old to count
  std::vector<std::string> addresses = {};  // the last known ones of a host name

  bool awaits_result() const { return health.level == conclave::HealthLevel::kCritical && failing_since_ms == 0; }
  conclave::Health shown_health() const { return unprobed ? conclave::Health::warning(kUnprobedReason) : health; }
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

// What is known about other instances at the same address and port.
struct PortUse {
  std::vector<std::string> shared_with = {};  // the services that have registered there together with the instance
  std::string taken_by = {};                  // SERVICE/ID of a newer registration, or empty
  std::int64_t taken_ms = 0;                  // the time of that registration

  bool operator==(const PortUse&) const = default;
  bool is_taken() const { return !taken_by.empty(); }
  std::string taker_service() const { return taken_by.substr(0, taken_by.find('/')); }
  void release() { *this = {shared_with}; }
  conclave::Health health() const {
    return conclave::Health::critical(
        taken_by + " registered this address and port later; if this instance still runs there, register it again");
  }
};

struct Definition {
  conclave::Instance instance = {};  // `draining` stands for maintenance mode
  std::string maintenance_reason = {};
  Checks checks = {};
  std::string registered_from = {};  // the caller's host
  std::string registered_by = {};    // the caller's user
  // The hosts of instances that were refused this ID or CheckID, or lost it. They must not act on this instance.
  std::vector<std::string> rivals = {};
  // The other users that have had the same ID or CheckID. Their requests mean their own instance, even once it is gone.
  std::vector<std::string> shared_with = {};
  int warning_weight = 0;
  bool scoped = false;             // another user has the same ID or CheckID, so its keys include the service
  bool replicated = false;         // other hosts have had the same ID, as `ID@HOST`
  std::int64_t registered_ms = 0;  // of the latest registration, in Unix time
  PortUse port = {};

  // Whether it had lost its port by `by_ms`, or all active checks were failing then, and now get no response.
  bool unresponsive(std::int64_t by_ms = INT64_MAX) const {
    return (port.is_taken() && port.taken_ms <= by_ms) || std::ranges::all_of(checks.active, [&](const auto& check) {
             return check.failing_since_ms != 0 && check.failing_since_ms <= by_ms && !check.responds;
           });
  }
  bool is(const conclave::Instance& named) const {
    return instance.service == named.service && instance.id == named.id;
  }
  bool came_from(const std::string& address) const { return (registered_from + "@").starts_with(address + "@"); }
  // The ID that it asked for, which may be stored as `ID@HOST`.
  std::string plain_id() const {
    const std::string suffix = "@" + registered_from;
    return instance.id.substr(0, instance.id.size() - (instance.id.ends_with(suffix) ? suffix.size() : 0));
  }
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
