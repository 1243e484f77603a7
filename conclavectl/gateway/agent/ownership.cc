#include "gateway/agent/ownership.h"

#include <algorithm>
#include <tuple>

#include "probe/networks.h"

namespace gateway {
namespace {

constexpr std::size_t kRememberedMax = 32;  // hosts, and users
// A holder that is only starting or pausing would never notice that a replica has replaced it.
constexpr std::int64_t kReplicaGraceMs = 300'000;

using Holders = std::vector<const Holder*>;

void add_rival_host(Definition& holder, const std::string& host) {
  if (host == holder.instance.address || host == holder.registered_from || std::ranges::count(holder.rivals, host) != 0)
    return;
  if (holder.rivals.size() >= kRememberedMax) holder.rivals.erase(holder.rivals.begin());
  holder.rivals.push_back(host);
}

// The address of an instance may be a host name, or differ from the source of its requests, so both count.
void add_rival(Definition& holder, const Definition& rival) {
  add_rival_host(holder, rival.instance.address);
  add_rival_host(holder, rival.registered_from);
}

void add_sharing_user(Definition& definition, const std::string& user) {
  auto& users = definition.shared_with;
  if (!user.empty() && user != definition.registered_by && users.size() < kRememberedMax &&
      std::ranges::count(users, user) == 0)
    users.insert(std::ranges::upper_bound(users, user), user);
}

void inherit(Definition& successor, const Definition& holder) {
  for (const std::string& user : holder.shared_with) add_sharing_user(successor, user);
  for (const std::string& host : holder.rivals) add_rival_host(successor, host);
  if (holder.instance.address != successor.instance.address) add_rival(successor, holder);
  successor.replicated |= holder.replicated;
}

// Whether their users tell the two instances apart.
bool may_share(const Definition& instance, const Holder& holder) {
  const Definition& other = holder.definition;
  return other.instance.service != instance.instance.service &&
         (!holder.permitted || (!other.registered_by.empty() && other.registered_by != instance.registered_by));
}

// Each side notes the other's user.
void share(Decision& decision, const Holder& holder) {
  add_sharing_user(decision.instance, holder.definition.registered_by);
  Definition marked = holder.definition;
  add_sharing_user(marked, decision.instance.registered_by);
  if (marked.shared_with != holder.definition.shared_with) decision.marked.emplace_back(&holder, std::move(marked));
}

// `replica` has or gets `ID@HOST`, so requests for the plain ID can come from its host after it is gone.
void mark_replicated(Decision& decision, const Definition& replica, const Holders& plain) {
  for (const Holder* holder : plain) {
    const Definition& held = holder->definition;
    if (held.replicated || !held.checks.only_active() || !holder->permitted || may_share(replica, *holder)) continue;
    decision.marked.emplace_back(holder, held).second.replicated = true;
  }
}

const Holder* find_replica(const Definition& instance, const Holders& replicas) {
  const auto found = std::ranges::find_if(replicas, [&](const Holder* one) { return !may_share(instance, *one); });
  return found != replicas.end() ? *found : nullptr;
}

// A container that restarts may keep its IP address, and get another host name. A loopback address may become the
// host's.
bool is_renamed(const Definition& claimant, const Definition& held) {
  const std::string& address = claimant.instance.address;
  if (claimant.instance.port != held.instance.port || claimant.registered_from != held.registered_from) return false;
  if (probe::is_local_host(held.instance.address) && !probe::is_local_host(address)) return true;
  if (held.checks.active.empty()) return false;
  const auto is_own = [&](const std::string& ip) {
    return claimant.came_from(ip) && (address == ip || !probe::is_ip_address(address));
  };
  return is_own(held.instance.address) || std::ranges::any_of(held.checks.active.front().addresses, is_own);
}

// With only active checks, the holder must have been silent since `silent_by_ms`.
bool yields_to(const Definition& claimant, const Holder& holder, std::int64_t silent_by_ms) {
  const Definition& held = holder.definition;
  const conclave::Instance& now = claimant.instance;
  const conclave::Instance& old = held.instance;
  if (holder.record.exists() && !holder.permitted) return false;
  const bool stayed = now.address == old.address && (now.id == old.id || now.port == old.port);
  if (now.service == old.service && (stayed || is_renamed(claimant, held))) return true;  // it has restarted
  if (held.checks.empty() || holder.record.is_foreign()) return true;
  return held.checks.ttl ? !holder.record.exists() : held.unresponsive(silent_by_ms);
}

// Nothing is replaced unless all holders yield.
Decision claim(const IdRequest& request, const Holders& plain, const Holders& replicas) {
  Decision decision{.instance = request.instance};
  Definition& claimant = decision.instance;
  claimant.replicated |= find_replica(claimant, replicas) != nullptr;
  for (const Holder* holder : plain) {
    const Definition& held = holder->definition;
    const bool same = held.is(claimant.instance);
    const bool shared = may_share(claimant, *holder);
    if (held.scoped ? same : shared) claimant.scoped = true;
    if (shared) {
      share(decision, *holder);
      continue;
    }
    // Spring's default ID is the same on every host. Without heartbeats, the instance never needs the stored one.
    const bool may_qualify = request.intent == Intent::kRegister && claimant.checks.only_active() &&
                             held.registered_from != request.from.host;
    if (!yields_to(claimant, *holder, may_qualify ? request.now_ms - kReplicaGraceMs : INT64_MAX)) {
      Decision refusal{may_qualify ? Verdict::kQualified : Verdict::kTaken, holder};
      if (may_qualify) mark_replicated(refusal, claimant, plain);
      if (!may_qualify && holder->permitted) add_rival(refusal.marked.emplace_back(holder, held).second, claimant);
      return refusal;
    }
    inherit(claimant, held);
    if (!same || held.instance.address != claimant.instance.address) decision.replaced.push_back(holder);
  }
  return decision;
}

// Prefers an instance that the caller has access to, then one that its user registered, then one from its host.
Decision choose(const Requester& from, Holders candidates) {
  std::erase_if(candidates, [&](const Holder* one) {
    return from.service.empty() ? std::ranges::count(one->definition.shared_with, from.user) != 0
                                : one->definition.instance.service != from.service;
  });
  if (candidates.empty()) return {Verdict::kUnknown};
  const auto rank = [&](const Holder* one) {
    // A definition without a user, from before users were stored or enabled, may well be the caller's.
    const Definition& held = one->definition;
    return std::tuple(one->permitted, held.registered_by == from.user, held.registered_by.empty(),
                      held.registered_from == from.host);
  };
  const Holder* best = *std::ranges::max_element(candidates, {}, rank);
  if (best->permitted && std::ranges::count(candidates, rank(best), rank) > 1) return {Verdict::kAmbiguous};
  return {Verdict::kGranted, best};
}

// Other hosts may act on an instance, because proxies, scripts and operators do.
Verdict admit(const IdRequest& request, const Definition& held, bool has_replica) {
  const Requester& from = request.from;
  if (request.intent == Intent::kRead) return Verdict::kGranted;
  // A rival's heartbeats would keep a dead instance healthy, and its shutdown would deregister a live one.
  if (std::ranges::count(held.rivals, from.host) != 0) return Verdict::kRival;
  const bool same_host = from.host == held.registered_from || from.host == held.instance.address;
  const bool same_user = from.user.empty() || held.registered_by.empty() || from.user == held.registered_by;
  if ((same_host && same_user) || !from.service.empty()) return Verdict::kGranted;
  // Nothing records who else has had the ID of an active check.
  if (request.intent != Intent::kChange)
    return held.checks.ttl && held.checks.ttl->id == request.id ? Verdict::kGranted : Verdict::kOtherReplica;
  if (request.id != held.plain_id()) return Verdict::kGranted;
  if (has_replica) return Verdict::kOtherReplica;  // the instance may have moved, and run as that replica
  const bool unique = !held.replicated && !(from.has_held_id && !same_host);
  return unique || !held.checks.only_active() || held.unresponsive() ? Verdict::kGranted : Verdict::kOtherReplica;
}

}  // namespace

Decision decide(const IdRequest& request, std::span<const Holder> holders) {
  const Intent intent = request.intent;
  const bool by_id = intent == Intent::kRead || intent == Intent::kChange || intent == Intent::kRegister;
  Holders plain;
  Holders replicas;
  Holders own;  // for the caller's host, the ID means these
  for (const Holder& holder : holders) {
    const Definition& held = holder.definition;
    const bool is_replica = by_id && held.instance.id != request.id && held.plain_id() == request.id;
    const auto& beat = request.instance.checks.ttl;
    if (is_replica) replicas.push_back(&holder);
    if (!is_replica || (beat && held.checks.ttl && held.checks.ttl->id == beat->id)) plain.push_back(&holder);
    if (is_replica && holder.permitted && held.registered_from == request.from.host) own.push_back(&holder);
  }
  if (intent == Intent::kRelease) {
    Decision decision{.instance = request.instance};
    for (const Holder* holder : plain) {
      if (may_share(request.instance, *holder)) share(decision, *holder);
    }
    return decision;
  }
  if (intent == Intent::kClaim || (intent == Intent::kRegister && own.empty())) return claim(request, plain, replicas);
  Decision decision =
      intent == Intent::kRegister ? Decision{Verdict::kQualified} : choose(request.from, own.empty() ? plain : own);
  if (decision.holder != nullptr) {
    if (own.empty()) decision.replica = find_replica(decision.holder->definition, replicas);
    decision.verdict = admit(request, decision.holder->definition, decision.replica != nullptr);
  }
  if (!own.empty() && intent != Intent::kRead) mark_replicated(decision, own.front()->definition, plain);
  return decision;
}

}  // namespace gateway
