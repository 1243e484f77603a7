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

bool responds(const Definition& definition) {
  return std::ranges::all_of(definition.checks.active, &ActiveCheck::responds);
}

// The instance may have crashed right after its last response, a probe before the outage was noticed.
bool arrived_in_outage(const conclave::Instance& newcomer, const Definition& old) {
  return std::ranges::any_of(old.checks.active, [&](const ActiveCheck& check) {
    const auto [from_ms, until_ms] = check.outage;
    const std::int64_t unnoticed_ms =
        is_later(newcomer, old.instance) ? (check.interval + check.target.timeout).count() : 0;
    return from_ms != 0 && newcomer.started_ms >= from_ms - unnoticed_ms &&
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

std::vector<AddressReuse::Occupant> AddressReuse::neighbors_of(const Definition& definition) const {
  std::vector<Occupant> neighbors;
  const auto add = [&](const std::string& address) {
    const auto found = occupants_.find({address, definition.instance.port});
    if (found == occupants_.end()) return;
    std::ranges::copy_if(found->second, std::back_inserter(neighbors),
                         [&](const Occupant& one) { return one.definition != &definition; });
  };
  add(definition.instance.address);
  std::ranges::for_each(definition.checks.active.front().addresses, add);
  return neighbors;
}

const std::vector<const Definition*>& AddressReuse::namesakes_of(const Definition& definition) const {
  static const std::vector<const Definition*> none;
  const auto found = namesakes_.find({definition.instance.service, definition.plain_id()});
  return found != namesakes_.end() ? found->second : none;
}

// Whether it has registered recently, and well after `earlier`.
bool AddressReuse::follows(const Definition* definition, const Definition& earlier) const {
  return definition != nullptr && is_later(definition->instance, earlier.instance) &&
         definition->instance.started_ms > now_ms_ - kRecentMoveMs;
}

// Whether `former` ran without the service of `old`, and has since fallen silent or been followed by another moved ID.
bool AddressReuse::was_vacated(const Definition& former, const Definition& old) const {
  const std::int64_t silent_from_ms = former.checks.active.front().outage.from_ms;
  bool vacated =
      former.checks.unresponsive() && silent_from_ms > std::max(old.instance.started_ms, now_ms_ - kRecentMoveMs);
  for (const Occupant& other : neighbors_of(former)) {
    if (other.instance->service == old.instance.service && !is_later(*other.instance, former.instance)) return false;
    const Definition* next = other.definition;
    vacated |=
        follows(next, former) && follows(next, old) && is_credible(next, former) &&
        std::ranges::any_of(namesakes_of(*next), [&](const Definition* before) { return follows(next, *before); });
  }
  return vacated && former.instance.service != old.instance.service;
}

bool AddressReuse::supersedes(const Occupant& newcomer, const Definition& old) const {
  const Definition* next = newcomer.definition;
  if (!is_credible(next, old) || has_own_check(old, next)) return false;
  // While nothing responds at the address, the gateway may be cut off from it, and no call goes astray.
  const bool in_use = responds(old) || (next != nullptr && !next->checks.active.empty() && responds(*next));
  if (in_use && std::ranges::count(old.port_shared_with, newcomer.instance->service) == 0 &&
      arrived_in_outage(*newcomer.instance, old))
    return true;
  // A restart between two probes shows no outage, but then both IDs appear at new addresses.
  return follows(next, old) &&
         std::ranges::any_of(namesakes_of(old), [&](const Definition* moved) { return follows(moved, old); }) &&
         std::ranges::any_of(namesakes_of(*next), [&](const Definition* former) {
           return follows(next, *former) && was_vacated(*former, old);
         });
}

PortUse AddressReuse::judge(const Definition& definition) const {
  PortUse use{.shared_with = definition.port_shared_with};
  for (const Occupant& other : neighbors_of(definition)) {
    if (supersedes(other, definition)) return {other.instance};
    const std::string& service = other.instance->service;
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
