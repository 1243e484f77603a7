#include "gateway/checks/port_claims.h"

#include <algorithm>
#include <span>
#include <utility>

#include "gateway/agent/record_store.h"

namespace gateway {
namespace {

constexpr std::int64_t kTogetherMs = 2000;  // between two registrations of one process
constexpr std::size_t kComparedMax = 32;    // the newest claims to a port; also the services that one remembers

struct Claim {
  const conclave::Instance* instance;
  const StoredDefinition* definition;  // null unless it registered through a gateway
  std::int64_t at_ms;
  bool resolved = false;  // its host name leads to the address
  int round = 0;          // the same for claims that were made together
};

std::pair<std::string_view, int> port_of(const conclave::Instance& one) {
  return {one.address == "localhost" ? std::string_view("127.0.0.1") : one.address, one.port};
}

// A check with a path or virtual host of its own is trusted to fail on another service.
bool has_own_check(const Definition& old, const Definition& newer) {
  return std::ranges::any_of(old.checks.active, [&](const ActiveCheck& check) {
    bool differs = false;
    for (const ActiveCheck& other : newer.checks.active) {
      const auto compared = probe::requests_differ(check.target, other.target);
      if (compared && !*compared) return false;
      differs |= compared.has_value();
    }
    return differs;
  });
}

bool shares_with(const PortUse& use, const std::string& service) {
  return use.shared_with.size() >= kComparedMax || std::ranges::count(use.shared_with, service) != 0;
}

bool competes(const Claim& own, const Claim& other, bool users) {
  const Definition& old = *own.definition;
  if (own.resolved && other.resolved) return false;  // virtual hosts
  // Within a service, the only harm is that the newer instance passes the checks of a crashed one.
  if (old.instance.service == other.instance->service && !old.checks.only_active()) return false;
  if (other.definition == nullptr) return !users;
  const auto host_of = [](const Definition& one) {
    return one.registered_from.substr(one.registered_from.find('@') + 1);
  };
  return (!users || old.registered_by == other.definition->registered_by) && !has_own_check(old, *other.definition) &&
         (host_of(old) == host_of(*other.definition) || !probe::is_local_host(old.instance.address));
}

PortUse judge(const Claim& own, PortUse use, std::span<const Claim> newest, bool users) {
  for (const Claim& other : newest) {
    const conclave::Instance& rival = *other.instance;
    const Definition* defined = other.definition;
    if (defined == own.definition || shares_with(use, rival.service)) continue;
    if (defined == nullptr || !shares_with(defined->port, own.instance->service)) {
      if (other.round > own.round || !competes(own, other, users)) continue;
      // A definition without a time was stored when every port could be shared.
      if (other.round < own.round && (defined == nullptr || defined->registered_ms != 0))
        return {own.definition->port.shared_with, rival.service + "/" + rival.id, other.at_ms};
    }
    use.shared_with.push_back(rival.service);
  }
  return use;
}

}  // namespace

PortChanges find_port_changes(const Catalog& catalog, bool users) {
  absl::flat_hash_map<std::pair<std::string_view, int>, std::vector<Claim>> ports;
  for (const auto& [service, definitions] : catalog.definitions()->services) {
    for (const auto& definition : definitions) {
      const conclave::Instance& instance = definition->instance;
      const std::int64_t at_ms = std::max({definition->registered_ms, instance.started_ms, std::int64_t{0}});
      ports[port_of(instance)].push_back({&instance, definition.get(), at_ms});
      if (definition->checks.active.empty()) continue;
      for (const std::string& address : definition->checks.active.front().addresses)
        ports[{address, instance.port}].push_back({&instance, definition.get(), at_ms, true});
    }
  }
  for (const Service& service : catalog.services()) {
    for (const conclave::Instance& instance : service.list->instances) {
      const auto port = ports.find(port_of(instance));
      if (port != ports.end() && instance.start != kGatewayStart && instance.started_ms > 0)
        port->second.push_back({&instance, nullptr, instance.started_ms});
    }
  }
  PortChanges changes;  // a host name has several claims
  for (auto& [port, claims] : ports) {
    std::ranges::stable_sort(claims, std::greater(), &Claim::at_ms);
    for (std::size_t i = 1; i < claims.size(); ++i)
      claims[i].round = claims[i - 1].round + (claims[i - 1].at_ms - claims[i].at_ms > kTogetherMs ? 1 : 0);
    for (const Claim& claim : claims) {
      if (claim.definition == nullptr) continue;
      // An instance of the same service has the port only while it is there, or the service could be left with none.
      const PortUse& known = claim.definition->port;
      if (known.is_taken() && known.taker_service() != claim.instance->service) continue;
      PortUse& use = changes.try_emplace(claim.definition, PortUse{known.shared_with}).first->second;
      if (!use.is_taken())
        use = judge(claim, use, std::span(claims).first(std::min(claims.size(), kComparedMax + 1)), users);
    }
  }
  absl::erase_if(changes, [](const auto& change) { return change.first->port == change.second; });
  return changes;
}

}  // namespace gateway
