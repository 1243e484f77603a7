#include "gateway/agent/agent.h"

#include <absl/time/clock.h>

#include <algorithm>

#include "conclave/service_record.h"
#include "gateway/agent/request_bodies.h"

namespace gateway {
namespace {

constexpr auto kWrite = conclave::AuthAccess::kWrite;

[[noreturn]] void refuse_taken(const std::string& what, const std::string& holder) {
  refuse(Code::kAlreadyExists,
         "the " + what + " belongs to an instance " + holder + "; use IDs that are unique across hosts and services");
}

std::string describe(const conclave::Instance& of) {
  return excerpt(of.service + "/" + of.id) + " at " + excerpt(of.host_port());
}

void refuse_unless_granted(const IdRequest& request, const Decision& decision) {
  if (decision.verdict == Verdict::kAmbiguous)
    refuse(Code::kAlreadyExists,
           "several instances have this ID or CheckID; if their services differ, add ?service=NAME");
  if (decision.holder == nullptr) return;
  const Definition& holder = decision.holder->definition;
  const conclave::Instance& held = holder.instance;
  if (decision.verdict == Verdict::kRival) refuse_taken("ID " + excerpt(held.id), "on another host");
  if (decision.verdict == Verdict::kOtherReplica && decision.replica != nullptr)
    refuse(Code::kAlreadyExists, "both " + describe(held) + " and " + describe(decision.replica->definition.instance) +
                                     " registered with this ID; use the ID of the second, or add ?service=" +
                                     held.service + " to change the first");
  if (decision.verdict == Verdict::kOtherReplica)
    refuse(Code::kAlreadyExists, "the instance " + excerpt(held.id) +
                                     " registered from another host or as another user, and replicas may share its "
                                     "IDs; to change it, add ?service=" +
                                     held.service);
  if (decision.verdict != Verdict::kTaken) return;
  refuse_taken(
      held.id == request.id ? "ID " + excerpt(held.id) : "CheckID " + excerpt(holder.checks.ttl.value().id),
      (held.service == request.instance.instance.service ? "at " + excerpt(held.address) : "of another service") +
          " until it expires or is deregistered");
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
      if (old.target.url != check.target.url || old.id != check.id) continue;
      check.health = old.health;
      check.responds = old.responds;
      check.unprobed = old.unprobed;
    }
  }
}

// An instance has at most one TTL check, so that of the registration replaces any other.
void keep_checks(Checks& checks, Checks before) {
  const bool keeps_all = checks.empty();
  const auto is_dropped = [&](const NamedCheck& old) { return !(keeps_all || old.separate) || checks.has(old.id); };
  std::erase_if(before.active, is_dropped);
  if (before.ttl && (checks.ttl || is_dropped(*before.ttl))) before.ttl.reset();
  for (ActiveCheck& check : before.active) check.addresses.clear();  // its host name may have moved
  add_checks(checks, before);
}

// For an instance that registers again from its host or at its address.
void keep_state(Definition& definition, const Definition& before, const Record& record, bool replace_checks) {
  const bool moved = definition.instance.address != before.instance.address;
  if (moved && definition.registered_from != before.registered_from) return;
  definition.instance.draining = before.instance.draining;
  definition.maintenance_reason = before.maintenance_reason;
  if (moved) return;
  if (!replace_checks) keep_checks(definition.checks, current_checks(before, record));
  if (definition.instance.port != before.instance.port) return;
  definition.port.shared_with = before.port.shared_with;
  definition.registered_ms = std::max(definition.registered_ms, before.port.taken_ms);  // another clock may be ahead
  if (record.exists()) definition.instance.started_ms = record.instance.started_ms;
}

}  // namespace

void Agent::register_service(Definition definition, bool replace_checks) {
  definition.instance.start = kGatewayStart;
  definition.registered_ms = definition.instance.started_ms = absl::ToUnixMillis(absl::Now());
  definition.registered_from = requester_.host;
  definition.registered_by = requester_.user;
  if (register_as(Intent::kRegister, definition, replace_checks)) return;
  definition.instance.id += "@" + requester_.host;
  register_as(Intent::kClaim, std::move(definition), replace_checks);
}

bool Agent::register_as(Intent intent, Definition definition, bool replace_checks) {
  conclave::encode_service_record(definition.instance).or_throw();  // validates
  require_access(definition);
  const auto before = definitions_.reload(definition);
  const Record record = read_own_record(definition);
  if (before) keep_state(definition, *before, record, replace_checks);
  const std::vector<Holder> holders = find_holders(intent, definition, record);
  Decision decision = resolve({intent, requester_, definition.instance.id, definition}, holders);
  if (decision.verdict == Verdict::kQualified) return false;
  store(std::move(decision), before, record);
  return true;
}

void Agent::deregister_service(const std::string& id) {
  const StoredDefinition stored = require_definition(id);
  // A later holder does not list this user if this instance was hidden from it, or stored without a user.
  if (Definition leaving = stored; requester_.service.empty()) {
    leaving.registered_by = requester_.user;
    resolve({Intent::kRelease, requester_, id, leaving}, find_holders(Intent::kRelease, leaving, {}));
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
  redefine(definition, before, record);
}

void Agent::deregister_check(const std::string& check_id, std::vector<StoredDefinition> probed) {
  std::ranges::move(find_by_check(check_id), std::back_inserter(probed));
  auto before = select(Intent::kRemoveCheck, check_id, std::move(probed));
  if (before) before = definitions_.reload(*before);
  if (!before || !before->checks.has(check_id)) refuse(Code::kNotFound, "Unknown check ID " + excerpt(check_id));
  Definition definition = *before;
  definition.checks.remove(check_id);
  const Record record = read_own_record(*before);
  // Without a check, an expired instance would come back as permanently healthy.
  if (!record.exists() && definition.checks.empty()) return remove(*before, record);
  if (!record.exists()) return (void)definitions_.save(definition, before);
  redefine(definition, *before, record);
}

void Agent::heartbeat(const std::string& check_id, const conclave::Health& health) {
  const auto stored = select(Intent::kHeartbeat, check_id, find_by_check(check_id));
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
  if (PortUse& port = definition.port; port.is_taken()) {  // it still runs, so the port is shared
    port.shared_with.push_back(port.taker_service());
    port.release();
  }
  if (!definition.checks.active.empty() || stored->port.is_taken()) definition = definitions_.save(definition, stored);
  write_record(definition, record, lease);
}

std::optional<StoredDefinition> Agent::find(const std::string& id) {
  return select(Intent::kRead, id, find_with_replicas(id));
}

bool Agent::may(conclave::AuthAccess access, const conclave::Instance& instance) const {
  return caller_.may(access, conclave::service_record_key(instance), false);
}

void Agent::require_access(const Definition& definition) const {
  for (const auto access : {kWrite, conclave::AuthAccess::kRead})
    caller_.require(access, conclave::service_record_key(definition.instance), false);
}

Record Agent::read_own_record(const Definition& definition) const {
  Record record = records_.read(definition);
  if (record.is_foreign())
    refuse_taken("ID " + excerpt(definition.instance.id), "that did not register through a gateway");
  return record;
}

Agent::Definitions Agent::find_with_replicas(const std::string& id) const {
  Definitions found = definitions_.find(id);
  std::ranges::move(definitions_.find_replicas(id, requester_.host), std::back_inserter(found));
  return found;
}

Agent::Definitions Agent::find_by_check(const std::string& check_id, const std::string& service) const {
  return definitions_.find_by_check(
      check_id, [&](const conclave::Instance& owner) { return owner.service == service || may(kWrite, owner); });
}

std::vector<Holder> Agent::find_holders(Intent intent, const Definition& claimant, const Record& record) const {
  const std::string& id = claimant.instance.id;
  Definitions found = intent == Intent::kRegister ? find_with_replicas(id) : definitions_.find(id);
  if (const auto& check = claimant.checks.ttl) {
    std::ranges::copy_if(
        find_by_check(check->id, claimant.instance.service), std::back_inserter(found), [&](const Definition& holder) {
          return std::ranges::none_of(found, [&](const Definition& known) { return known.is(holder.instance); });
        });
  }
  std::vector<Holder> holders;
  for (const StoredDefinition& held : found) {
    Holder& holder = holders.emplace_back(Holder{held, may(kWrite, held.instance)});
    if (intent != Intent::kRelease && (held.instance.id == id || held.checks.ttl))
      holder.record = held.is(claimant.instance) ? record : records_.read(held);
  }
  return holders;
}

Decision Agent::resolve(IdRequest request, const std::vector<Holder>& holders) {
  request.now_ms = absl::ToUnixMillis(absl::Now());
  Decision decision = decide(request, holders);
  const bool refuses_claim = decision.verdict == Verdict::kTaken || decision.verdict == Verdict::kQualified;
  if (decision.holder != nullptr && !refuses_claim && request.intent != Intent::kRead)
    require_access(decision.holder->definition);
  for (const auto& [holder, marked] : decision.marked) definitions_.save(marked, holder->definition);
  refuse_unless_granted(request, decision);
  return decision;
}

std::optional<StoredDefinition> Agent::select(Intent intent, const std::string& id, Definitions candidates) {
  const auto access = intent == Intent::kRead ? conclave::AuthAccess::kRead : kWrite;
  std::vector<Holder> holders;
  for (StoredDefinition& candidate : candidates) {
    const bool permitted = may(access, candidate.instance);
    if (!selected_ || candidate.is(*selected_)) holders.push_back({std::move(candidate), permitted});
  }
  const Holder* chosen = resolve({intent, requester_, id}, holders).holder;
  if (chosen == nullptr) return std::nullopt;
  selected_ = chosen->definition.instance;
  return chosen->definition;
}

StoredDefinition Agent::require_definition(const std::string& id) {
  auto stored = select(Intent::kChange, id, find_with_replicas(id));
  if (!stored) refuse_unknown_id(id);
  return std::move(*stored);
}

void Agent::redefine(const Definition& definition, const StoredDefinition& before, const Record& record) {
  const std::vector<Holder> holders = find_holders(Intent::kClaim, definition, record);
  store(resolve({Intent::kClaim, requester_, definition.instance.id, definition}, holders), before, record);
}

void Agent::store(Decision granted, const std::optional<StoredDefinition>& before, const Record& record) {
  Definition& definition = granted.instance;
  for (const Holder* holder : granted.replaced) {
    if (!holder->definition.is(definition.instance)) remove(holder->definition, holder->record);
    log_("the instance " + describe(definition.instance) + " replaces " + describe(holder->definition.instance));
  }
  if (before && before->instance.address == definition.instance.address && !before->port.is_taken())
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
  if (!may(kWrite, stored.instance)) return definitions_.remove(stored);  // it has expired
  records_.withdraw(stored, record);
  definitions_.remove(stored);
  if (const Record restored = records_.read(stored); restored.exists() && !definitions_.reload(stored))
    records_.withdraw(stored, restored);  // a heartbeat wrote it
}

}  // namespace gateway
