#include "gateway/checks/address_reuse.h"

#include <algorithm>

namespace gateway {
namespace {

constexpr std::size_t kComparedMax = 32;    // instances at one port, or of one service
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
      services_[service].push_back(definition.get());
      if (definition->checks.superseded()) continue;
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
  absl::erase_if(services_, [](const auto& entry) { return entry.second.size() > kComparedMax; });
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

// Whether `matches` holds for an instance with the same service and, unless `any_id`, the same ID.
bool AddressReuse::has_peer(const Definition& definition, bool any_id,
                            absl::FunctionRef<bool(const Definition&)> matches) const {
  const auto found = services_.find(definition.instance.service);
  return found != services_.end() && std::ranges::any_of(found->second, [&](const Definition* peer) {
           return (any_id || peer->plain_id() == definition.plain_id()) && matches(*peer);
         });
}

// Whether it has registered recently, and well after `earlier`.
bool AddressReuse::follows(const Definition* definition, const Definition& earlier) const {
  return definition != nullptr && is_later(definition->instance, earlier.instance) &&
         definition->instance.started_ms > now_ms_ - kRecentMoveMs;
}

// Whether `former`, which ran without the service of `old`, has made way for `next`: it has the same ID and has fallen
// silent, or its own address has gone to an instance that came from elsewhere.
bool AddressReuse::has_made_way(const Definition& former, const Definition& next, const Definition& old,
                                bool any_id) const {
  const std::int64_t silent_from_ms = former.checks.active.front().outage.from_ms;
  bool vacated = former.plain_id() == next.plain_id() && former.checks.unresponsive() &&
                 silent_from_ms > std::max(old.instance.started_ms, now_ms_ - kRecentMoveMs);
  for (const Occupant& other : neighbors_of(former)) {
    if (other.instance->service == old.instance.service && !is_later(*other.instance, former.instance)) return false;
    const Definition* heir = other.definition;
    vacated |= follows(heir, former) && follows(heir, old) && is_credible(heir, former) &&
               heir->instance.service != former.instance.service &&
               has_peer(*heir, any_id, [&](const Definition& before) { return follows(heir, before); });
  }
  return vacated && follows(&next, former);
}

// A restart between two probes shows no outage, but then both services appear at new addresses. Long after its start,
// an instance is unlikely to add a service, so the IDs then need not show the moves.
bool AddressReuse::have_swapped(const Definition* next, const Definition& old) const {
  if (!follows(next, old) || next->instance.service == old.instance.service) return false;
  const bool any_id = next->instance.started_ms > old.instance.started_ms + kStartupMs;
  return has_peer(old, any_id, [&](const Definition& moved) { return follows(&moved, old); }) &&
         has_peer(*next, any_id, [&](const Definition& former) { return has_made_way(former, *next, old, any_id); });
}

bool AddressReuse::supersedes(const Occupant& newcomer, const Definition& old) const {
  const Definition* next = newcomer.definition;
  // While nothing responds at the address, the gateway may be cut off from it, and no call goes astray.
  const bool in_use = responds(old) || (next != nullptr && !next->checks.active.empty() && responds(*next));
  const bool is_new = std::ranges::count(old.checks.active.front().port_shared_with, newcomer.instance->service) == 0;
  return ((in_use && is_new && arrived_in_outage(*newcomer.instance, old)) || have_swapped(next, old)) &&
         is_credible(next, old) && !has_own_check(old, next);
}

PortUse AddressReuse::judge(const Definition& definition) const {
  PortUse use{.shared_with = definition.checks.active.front().port_shared_with};
  for (const Occupant& other : neighbors_of(definition)) {
    if (supersedes(other, definition)) return {other.instance};
    const std::string& service = other.instance->service;
    if (!responds(definition) || use.shared_with.size() >= kComparedMax ||
        std::ranges::count(use.shared_with, service) != 0 ||
        (service == definition.instance.service && has_own_check(definition, other.definition)))
      continue;
    // The host name of a crashed instance keeps its addresses until the next probe.
    if (other.instance->address != definition.instance.address &&
        std::max(other.instance->started_ms, definition.instance.started_ms) > now_ms_ - kStartupMs)
      continue;
    if (other.definition == nullptr ||
        (responds(*other.definition) && !supersedes({&definition.instance, &definition}, *other.definition)))
      use.shared_with.push_back(service);
  }
  return use;
}

}  // namespace gateway
