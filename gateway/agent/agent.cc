#include "gateway/agent/agent.h"

#include <absl/time/clock.h>

#include <algorithm>

#include "conclave/service_record.h"

namespace gateway {
namespace {

constexpr auto kWrite = conclave::AuthAccess::kWrite;

[[noreturn]] void refuse_taken(const std::string& what, const std::string& holder) {
  refuse(Code::kAlreadyExists,
         "the " + what + " belongs to an instance " + holder + "; use IDs that are unique across hosts and services");
}

bool has_same_record(const Definition& a, const Definition& b) {
  return a.instance.service == b.instance.service && a.instance.id == b.instance.id;
}

Checks current_checks(const Definition& definition, const Record& record) {
  Checks checks = definition.checks;
  if (checks.ttl && !record.exists()) checks.ttl->health = definition.expired().health;
  return checks;
}

// Checks that stay the same keep their results.
void keep_results(Checks& checks, const Checks& before, const Record& record) {
  if (checks.ttl && before.ttl && record.lease != conclave::LeaseId{})
    checks.ttl->health = before.active.empty() ? record.instance.health : before.ttl->health;
  for (ActiveCheck& check : checks.active) {
    for (const ActiveCheck& old : before.active) {
      if (old.target.url == check.target.url && old.id == check.id) check.health = old.health;
    }
  }
}

}  // namespace

void Agent::register_service(Definition definition, bool replace_checks) {
  conclave::Instance& instance = definition.instance;
  may_qualify_ = stored_id(instance.id) == instance.id && definition.checks.only_active();
  instance.id = stored_id_;
  instance.start = kGatewayStart;
  instance.started_ms = absl::ToUnixMillis(absl::Now());
  conclave::encode_service_record(instance).or_throw();  // validates
  definition.registered_from = requester_.host;
  definition.registered_by = requester_.caller.credentials.user;
  require_access(definition);
  const auto before = definitions_.reload(definition);
  const Record record = read_own_record(definition);
  if (before && before->instance.address == instance.address) {
    instance.draining = before->instance.draining;
    definition.maintenance_reason = before->maintenance_reason;
    if (definition.checks.empty() && !replace_checks) definition.checks = current_checks(*before, record);
    if (record.exists()) instance.started_ms = record.instance.started_ms;
  }
  redefine(std::move(definition), before, record);
}

void Agent::deregister_service(const std::string& id) {
  const StoredDefinition stored = require_definition(id);
  // A later holder does not list this user if this instance was hidden from it, or stored without a user.
  if (Definition leaving = stored; !names_service_) {
    leaving.registered_by = requester_.caller.credentials.user;
    share(leaving, find_holders(leaving));
  }
  remove(stored, records_.read(stored));
}

void Agent::set_maintenance(const std::string& id, bool enabled, const std::string& reason) {
  const StoredDefinition before = require_definition(id);
  const Record record = read_own_record(before);
  Definition definition = before;
  definition.instance.draining = enabled;
  definition.maintenance_reason = enabled ? reason : "";
  keep_results(definition.checks, before.checks, record);
  const StoredDefinition saved = definitions_.save(definition, before);
  if (record.exists()) return write_record(saved, record, record.lease);
  if (enabled) records_.withdraw(saved, record);
}

void Agent::register_check(const std::string& id, const std::function<void(Definition&)>& edit) {
  const StoredDefinition before = require_definition(id);
  const Record record = read_own_record(before);
  Definition definition = before;
  definition.checks = current_checks(before, record);
  edit(definition);
  redefine(std::move(definition), before, record);
}

void Agent::deregister_check(const std::string& check_id, std::vector<StoredDefinition> probed) {
  std::ranges::move(find_by_check(check_id), std::back_inserter(probed));
  auto before = select(std::move(probed));
  if (before) before = definitions_.reload(*before);
  if (!before || !before->checks.has(check_id)) refuse(Code::kNotFound, "Unknown check ID " + excerpt(check_id));
  if (!before->checks.ttl || before->checks.ttl->id != check_id) refuse_other_replica(*before);
  Definition definition = *before;
  definition.checks.remove(check_id);
  const Record record = read_own_record(*before);
  // Without a check, an expired instance would come back as permanently healthy.
  if (!record.exists() && definition.checks.empty()) return remove(*before, record);
  if (!record.exists()) return (void)definitions_.save(definition, before);
  redefine(std::move(definition), before, record);
}

void Agent::heartbeat(const std::string& check_id, const conclave::Health& health) {
  const auto stored = select(find_by_check(check_id));
  // Clients recognize Consul's text and status 500, and register again.
  if (!stored)
    refuse(Code::kUnknown,
           "unknown check; register the service again: CheckID " + excerpt(check_id) + " does not have associated TTL");
  const Record record = read_own_record(*stored);
  definitions_.renew(*stored);
  StoredDefinition definition = *stored;
  keep_results(definition.checks, stored->checks, record);
  TtlCheck& check = definition.checks.ttl.value();
  const conclave::LeaseId lease = records_.renew(record, check.ttl, /*redefined=*/false);
  // A note with a time stamp would otherwise wake every watcher at each heartbeat.
  if (health.level != conclave::HealthLevel::kPassing || check.health.level != health.level) check.health = health;
  if (!definition.checks.active.empty()) definition = definitions_.save(definition, stored);
  write_record(definition, record, lease);
}

std::optional<StoredDefinition> Agent::find(const std::string& id) {
  return requester_.choose(definitions_.find(stored_id(id)), conclave::AuthAccess::kRead);
}

const std::string& Agent::stored_id(const std::string& id) {
  if (!stored_id_.empty()) return stored_id_;
  const std::string qualified = qualified_id(id);
  const bool exists = std::ranges::any_of(definitions_.find(qualified), [&](const Definition& found) {
    return found.registered_from == requester_.host && requester_.may(kWrite, found.instance);
  });
  return stored_id_ = exists ? qualified : id;
}

std::vector<StoredDefinition> Agent::find_by_check(const std::string& check_id, const std::string& service) const {
  return definitions_.find_by_check(check_id, [&](const conclave::Instance& owner) {
    return owner.service == service || requester_.may(kWrite, owner);
  });
}

std::optional<StoredDefinition> Agent::select(std::vector<StoredDefinition> candidates) {
  auto chosen = requester_.choose(std::move(candidates), kWrite);
  if (!chosen) return chosen;
  require_access(*chosen);
  // A rival's heartbeats would keep a dead instance healthy, and its shutdown would deregister a live one. Other hosts
  // stay allowed, because proxies and operators act for instances.
  if (std::ranges::count(chosen->rivals, requester_.host) != 0)
    refuse_taken("ID " + excerpt(chosen->instance.id), "on another host");
  requester_.service = chosen->instance.service;  // a repeated removal must not select the next candidate
  return chosen;
}

StoredDefinition Agent::require_definition(const std::string& id) {
  auto stored = select(definitions_.find(stored_id(id)));
  if (!stored) refuse_unknown_id(id);
  if (stored->checks.only_active() && !id.ends_with("@" + stored->registered_from) && !is_unresponsive(*stored))
    refuse_other_replica(*stored);
  return std::move(*stored);
}

// The request may come from a replica with the same ID or CheckID whose own registration is gone.
void Agent::refuse_other_replica(const Definition& definition) const {
  const bool same_host =
      requester_.host == definition.registered_from || requester_.host == definition.instance.address;
  const std::string& user = requester_.caller.credentials.user;
  const bool same_user = user.empty() || definition.registered_by.empty() || user == definition.registered_by;
  if (names_service_ || (same_host && same_user)) return;
  refuse(Code::kAlreadyExists, "the instance " + excerpt(definition.instance.id) +
                                   " registered from another host or as another user; to change it, add ?service=" +
                                   definition.instance.service);
}

void Agent::require_access(const Definition& definition) const {
  for (const auto access : {kWrite, conclave::AuthAccess::kRead})
    requester_.caller.require(access, conclave::service_record_key(definition.instance), false);
}

Record Agent::read_own_record(const Definition& definition) const {
  Record record = records_.read(definition);
  if (record.is_foreign())
    refuse_taken("ID " + excerpt(definition.instance.id), "that did not register through a gateway");
  return record;
}

std::vector<StoredDefinition> Agent::find_holders(const Definition& claimant) const {
  std::vector<StoredDefinition> holders = definitions_.find(claimant.instance.id);
  if (const auto& check = claimant.checks.ttl) {
    std::ranges::copy_if(find_by_check(check->id, claimant.instance.service), std::back_inserter(holders),
                         [&](const Definition& holder) { return holder.instance.id != claimant.instance.id; });
  }
  return holders;
}

// Takes the ID and the TTL check's ID from their holders, or shares them. Nothing is removed unless all holders yield.
void Agent::claim(Definition& claimant, const Record& record) {
  const std::vector<StoredDefinition> holders = find_holders(claimant);
  std::vector<std::pair<StoredDefinition, Record>> replaced;
  for (const StoredDefinition& holder : holders) {
    const bool same = has_same_record(holder, claimant);
    const bool shared = requester_.may_share(claimant, holder);
    if (holder.scoped ? same : shared) claimant.scoped = true;
    if (shared) continue;
    const Record held = same ? record : records_.read(holder);
    // A holder that is only starting or pausing would never notice that it was replaced.
    const std::chrono::minutes grace(may_qualify_beside(holder) ? 5 : 0);
    if (!yields_to(claimant, holder, held, grace) || (held.exists() && !requester_.may(kWrite, holder.instance)))
      refuse_claim(claimant, holder);
    inherit_rivals(claimant, holder);
    if (!same || holder.instance.address != claimant.instance.address) replaced.emplace_back(holder, held);
  }
  share(claimant, holders);
  const auto name = [](const conclave::Instance& of) {
    return excerpt(of.service + "/" + of.id) + " at " + excerpt(of.host_port());
  };
  for (const auto& [holder, held] : replaced) {
    if (!has_same_record(holder, claimant)) remove(holder, held);
    log_("the instance " + name(claimant.instance) + " replaces " + name(holder.instance));
  }
}

void Agent::share(Definition& claimant, const std::vector<StoredDefinition>& holders) {
  for (const StoredDefinition& holder : holders) {
    if (!requester_.may_share(claimant, holder)) continue;
    add_sharing_user(claimant, holder.registered_by);
    Definition marked = holder;
    add_sharing_user(marked, claimant.registered_by);
    if (marked.shared_with != holder.shared_with) definitions_.save(marked, holder);
  }
}

void Agent::refuse_claim(const Definition& claimant, const StoredDefinition& holder) {
  // Spring's default ID is the same on every host. Without heartbeats, the next attempt can use another one.
  if (may_qualify_beside(holder)) {
    stored_id_ = qualified_id(stored_id_);
    refuse_concurrent_change(claimant.instance.id);
  }
  Definition marked = holder;
  add_rival(marked, claimant);
  if (requester_.may(kWrite, holder.instance)) definitions_.save(marked, holder);
  const conclave::Instance& held = holder.instance;
  refuse_taken(
      held.id == claimant.instance.id ? "ID " + excerpt(held.id) : "CheckID " + excerpt(holder.checks.ttl.value().id),
      (held.service == claimant.instance.service ? "at " + excerpt(held.address) : "of another service") +
          " until it expires or is deregistered");
}

void Agent::redefine(Definition definition, const std::optional<StoredDefinition>& before, const Record& record) {
  claim(definition, record);
  if (before && before->instance.address == definition.instance.address)
    keep_results(definition.checks, before->checks, record);
  const StoredDefinition saved = definitions_.save(definition, before, record.revision);
  if (before && before->lease == saved.lease) definitions_.renew(saved);
  const auto& check = definition.checks.ttl;
  write_record(saved, record, check ? records_.renew(record, check->ttl, /*redefined=*/true) : conclave::LeaseId{});
}

// Two users cannot share a transaction, so the definition is checked separately.
void Agent::write_record(const StoredDefinition& definition, const Record& before, conclave::LeaseId lease) {
  const std::string value = records_.encode(definition);
  if (value == before.value && lease == before.lease) return;
  const auto require_current = [&] {
    const auto now = definitions_.reload(definition);
    if (now && now->revision == definition.revision) return;
    if (!now) records_.withdraw(definition, records_.read(definition));
    refuse_concurrent_change(definition.instance.id);
  };
  require_current();  // `before` may come from a newer result or from a successor
  records_.write(definition, before, value, lease);
  require_current();
}

// The record goes first, so that a request that fails halfway can be repeated.
void Agent::remove(const StoredDefinition& stored, const Record& record) {
  if (!requester_.may(kWrite, stored.instance)) return definitions_.remove(stored);  // it has expired
  records_.withdraw(stored, record);
  definitions_.remove(stored);
  if (const Record restored = records_.read(stored); restored.exists() && !definitions_.reload(stored))
    records_.withdraw(stored, restored);  // a heartbeat wrote it
}

}  // namespace gateway
