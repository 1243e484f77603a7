#include "gateway/checks/address_reuse.h"

#include <algorithm>

namespace gateway {
namespace {

constexpr std::size_t kComparedMax = 32;    // instances at one port, or with one ID
constexpr std::int64_t kTogetherMs = 1000;  // registrations this close may come from one process
constexpr std::int64_t kRecentMoveMs = 300'000;

bool is_later(const conclave::Instance& a, const conclave::Instance& b) {
  return a.started_ms > b.started_ms + kTogetherMs;
}

bool arrived_in_outage(const conclave::Instance& newcomer, const Definition& old) {
  return std::ranges::any_of(old.checks.active, [&](const ActiveCheck& check) {
    const auto [from_ms, until_ms] = check.outage;
    return from_ms != 0 && newcomer.started_ms >= from_ms &&
           (until_ms == 0 || newcomer.started_ms <= until_ms + kStartupMs);
  });
}

// A check with a path or virtual host of its own is trusted to fail on another service.
bool has_own_check(const Definition& old, const Definition* newcomer) {
  return newcomer != nullptr && std::ranges::any_of(old.checks.active, [&](const ActiveCheck& check) {
           bool differs = false;
           for (const ActiveCheck& other : newcomer->checks.active) {
             const auto compared = probe::requests_differ(check.target, other.target);
             if (compared && !*compared) return false;
             differs |= compared.has_value();
           }
           return differs;
         });
}

// Another user could otherwise remove an instance by naming its address.
bool is_credible(const Definition* newcomer, const Definition& old) {
  if (old.registered_by.empty()) return true;
  return newcomer != nullptr &&
         (newcomer->registered_by == old.registered_by || newcomer->came_from(old.instance.address));
}

}  // namespace

AddressReuse::AddressReuse(const Catalog& catalog, std::int64_t now_ms) : now_ms_(now_ms) {
  for (const auto& [service, definitions] : catalog.definitions()->services) {
    for (const auto& definition : definitions) {
      if (!definition->checks.only_active()) continue;
      namesakes_[{service, definition->plain_id()}].push_back(definition.get());
      if (definition->superseded_ms != 0) continue;
      const Occupant occupant{&definition->instance, definition.get()};
      occupants_[{definition->instance.address, definition->instance.port}].push_back(occupant);
      for (const std::string& resolved : definition->checks.active.front().addresses)
        occupants_[{resolved, definition->instance.port}].push_back(occupant);
    }
  }
  for (const Service& service : catalog.services()) {
    for (const conclave::Instance& instance : service.list->instances) {
      const auto found = occupants_.find({instance.address, instance.port});
      if (found == occupants_.end() || instance.expiry_protected) continue;
      const Definition* definition = catalog.definitions()->find(instance);
      if (definition == nullptr || definition->checks.ttl) found->second.push_back({&instance, definition});
    }
  }
  absl::erase_if(occupants_, [](const auto& entry) { return entry.second.size() > kComparedMax; });
  absl::erase_if(namesakes_, [](const auto& entry) { return entry.second.size() > kComparedMax; });
}

const std::vector<AddressReuse::Occupant>& AddressReuse::occupants_of(const conclave::Instance& instance) const {
  static const std::vector<Occupant> none;
  const auto found = occupants_.find({instance.address, instance.port});
  return found != occupants_.end() ? found->second : none;
}

const std::vector<const Definition*>& AddressReuse::namesakes_of(const Definition& definition) const {
  static const std::vector<const Definition*> none;
  const auto found = namesakes_.find({definition.instance.service, definition.plain_id()});
  return found != namesakes_.end() ? found->second : none;
}

// Whether the newcomer's ID has left an address at which it ran without the service of `old`.
bool AddressReuse::has_moved_in(const Definition& newcomer, const conclave::Instance& old) const {
  return std::ranges::any_of(namesakes_of(newcomer), [&](const Definition* former) {
    bool vacated = former->checks.unresponsive();
    for (const auto& [other, definition] : occupants_of(former->instance)) {
      const bool followed = is_later(*other, former->instance);
      if (other->service == old.service && !followed) return false;
      vacated |= other->service != former->instance.service && followed && is_later(*other, old);
    }
    return vacated && is_later(newcomer.instance, former->instance);
  });
}

bool AddressReuse::supersedes(const Occupant& newcomer, const Definition& old) const {
  if (!is_credible(newcomer.definition, old)) return false;
  const bool known = std::ranges::count(old.port_shared_with, newcomer.instance->service) != 0;
  if (!known && arrived_in_outage(*newcomer.instance, old) && !has_own_check(old, newcomer.definition)) return true;
  // A restart between two probes shows no outage, but then both IDs appear at new addresses.
  const auto is_move = [&](const Definition* later) {
    return is_later(later->instance, old.instance) && later->instance.started_ms > now_ms_ - kRecentMoveMs;
  };
  return newcomer.definition != nullptr && is_move(newcomer.definition) &&
         std::ranges::any_of(namesakes_of(old), is_move) && has_moved_in(*newcomer.definition, old.instance);
}

PortUse AddressReuse::judge(const Definition& definition) const {
  PortUse use{.shared_with = definition.port_shared_with};
  const auto responds = [](const Definition& one) {
    return std::ranges::all_of(one.checks.active, &ActiveCheck::responds);
  };
  for (const Occupant& other : occupants_of(definition.instance)) {
    const std::string& service = other.instance->service;
    if (other.definition == &definition) continue;
    if (supersedes(other, definition)) return {other.instance};
    const bool runs =
        other.definition == nullptr ||
        (responds(*other.definition) && !supersedes({&definition.instance, &definition}, *other.definition));
    if (runs && responds(definition) && use.shared_with.size() < kComparedMax &&
        std::ranges::count(use.shared_with, service) == 0 && !has_own_check(definition, other.definition))
      use.shared_with.push_back(service);
  }
  return use;
}

}  // namespace gateway
