#include "gateway/agent/agent.h"

#include <absl/time/clock.h>

#include <algorithm>

#include "conclave/lease.h"
#include "conclave/service_record.h"
#include "gateway/support/text.h"

namespace gateway {
namespace {

constexpr const char* kGatewayStart = "gateway";  // marks the records of gateways

bool is_own_host(const Definition& definition, const std::string& host) {
  return host == definition.instance.address || host == definition.registered_from;
}

// The address of an instance may be a host name, or differ from the source of its requests, so both count.
void add_rival(Definition& holder, const Definition& rival) {
  constexpr std::size_t kRivalsMax = 32;
  for (const std::string& host : {rival.instance.address, rival.registered_from}) {
    if (is_own_host(holder, host) || std::ranges::count(holder.rivals, host) != 0) continue;
    if (holder.rivals.size() >= kRivalsMax) holder.rivals.erase(holder.rivals.begin());
    holder.rivals.push_back(host);
  }
}

[[noreturn]] void refuse_taken_id(const std::string& id, const std::string& holder) {
  refuse(Code::kAlreadyExists, "the ID " + excerpt(id) + " belongs to an instance " + holder +
                                   "; use IDs that are unique across hosts and services");
}

}  // namespace

bool Agent::Record::is_foreign() const { return exists() && instance.start != kGatewayStart; }

void Agent::register_service(Definition definition, bool replace_check) {
  conclave::Instance& instance = definition.instance;
  instance.start = kGatewayStart;
  instance.started_ms = absl::ToUnixMillis(absl::Now());
  conclave::encode_service_record(instance).or_throw();  // validates
  definition.registered_from = host_;
  const Record live = read_own_record(definition);
  const auto before = definitions_.find(instance.id);
  if (before) {
    claim_id(definition, *before);
    definition.rivals = before->rivals;
    std::erase_if(definition.rivals, [&](const std::string& host) { return is_own_host(definition, host); });
    if (before->instance.address != instance.address) add_rival(definition, *before);
  }
  if (before && before->instance.service == instance.service) {
    instance.draining = before->instance.draining;
    definition.maintenance_reason = before->maintenance_reason;
    if (!definition.check && !replace_check) definition.check = before->check;
  }
  if (live.exists()) instance.started_ms = live.instance.started_ms;
  redefine(definition, before);
}

// Another instance may take an ID only after its holder has expired.
void Agent::claim_id(const Definition& claimant, const StoredDefinition& holder) const {
  const conclave::Instance& instance = claimant.instance;
  const bool same_service = holder.instance.service == instance.service;
  const std::string key = conclave::service_record_key(holder.instance);
  if (!caller_.may(conclave::AuthAccess::kWrite, key, false)) refuse_taken_id(instance.id, "of another service");
  if ((same_service && holder.instance.address == instance.address) || !read_record(holder).exists()) return;
  Definition marked = holder;
  add_rival(marked, claimant);
  if (marked.rivals != holder.rivals) definitions_.save(marked, holder);
  refuse_taken_id(instance.id, (same_service ? "at " + excerpt(holder.instance.address) : "of another service") +
                                   " until it expires or is deregistered, or its key " + excerpt(key) + " is deleted");
}

// A rival's heartbeats would keep a dead instance healthy, and its shutdown would deregister a live one. Other hosts
// stay allowed, because proxies and operators act for instances.
void Agent::refuse_rival(const Definition& definition) const {
  if (std::ranges::count(definition.rivals, host_) != 0) refuse_taken_id(definition.instance.id, "on another host");
}

// The record goes first, so that a request that fails halfway can be repeated.
void Agent::deregister_service(const std::string& id) {
  const StoredDefinition stored = require_definition(id);
  withdraw(stored, read_record(stored));
  definitions_.remove(stored);
  if (const Record restored = read_record(stored); restored.exists()) withdraw(stored, restored);  // by a heartbeat
}

void Agent::set_maintenance(const std::string& id, bool enabled, const std::string& reason) {
  const StoredDefinition before = require_definition(id);
  const Record record = read_own_record(before);
  Definition definition = before;
  definition.instance.draining = enabled;
  definition.maintenance_reason = enabled ? reason : "";
  const StoredDefinition saved = definitions_.save(definition, before);
  if (record.exists()) return write_record(saved, record, record.instance.health, record.lease);
  if (enabled) withdraw(saved, record);
}

void Agent::register_check(const std::string& id, const TtlCheck& check) {
  const StoredDefinition before = require_definition(id);
  if (before.check && before.check->id != check.id)
    refuse(Code::kInvalidArgument,
           "a second check is not supported; deregister the check of " + excerpt(id) + " first");
  Definition definition = before;
  definition.check = check;
  redefine(definition, before);
}

void Agent::deregister_check(const std::string& check_id) {
  const auto before = definitions_.find_by_check(check_id);
  if (!before) refuse(Code::kNotFound, "Unknown check ID " + excerpt(check_id));
  refuse_rival(*before);
  // Without its check, an expired instance would come back as permanently healthy.
  if (const Record record = read_record(*before); !record.exists()) {
    definitions_.remove(*before);
    return withdraw(*before, record);
  }
  Definition definition = *before;
  definition.check.reset();
  redefine(definition, before);
}

void Agent::heartbeat(const std::string& check_id, conclave::Health health) {
  const auto stored = definitions_.find_by_check(check_id);
  // Clients recognize Consul's text and status 500, and register again.
  if (!stored)
    refuse(Code::kUnknown,
           "unknown check; register the service again: CheckID " + excerpt(check_id) + " does not have associated TTL");
  refuse_rival(*stored);
  const Record record = read_own_record(*stored);
  definitions_.renew(*stored);
  conclave::LeaseId lease = record.lease;
  if (lease != conclave::LeaseId{}) {
    const auto renewed = conclave::keep_lease_alive(client_, lease);
    if (!renewed && renewed.error().code != Code::kNotFound) throw conclave::Exception(renewed.error());
    if (!renewed) lease = {};
  }
  if (lease == conclave::LeaseId{}) lease = conclave::grant_lease(client_, stored->check.value().ttl).or_throw().id;
  // A note with a time stamp would otherwise wake every watcher at each heartbeat.
  if (record.exists() && health.level == conclave::HealthLevel::kPassing &&
      record.instance.health.level == health.level)
    health = record.instance.health;
  write_record(*stored, record, health, lease);
}

StoredDefinition Agent::require_definition(const std::string& id) const {
  auto stored = definitions_.find(id);
  if (!stored)
    refuse(Code::kNotFound, "Unknown service ID " + excerpt(id) + ": it is not registered through a gateway");
  refuse_rival(*stored);
  return std::move(*stored);
}

Agent::Record Agent::read_record(const Definition& definition) const {
  const std::string key = conclave::service_record_key(definition.instance);
  caller_.require(conclave::AuthAccess::kWrite, key, false);
  caller_.require(conclave::AuthAccess::kRead, key, false);
  const auto kv = client_.get(key).or_throw();
  if (!kv) return {};
  return {conclave::decode_service_record(key, kv->value).value_or(conclave::Instance{}), kv->mod_revision, kv->lease,
          kv->value};
}

Agent::Record Agent::read_own_record(const Definition& definition) const {
  Record record = read_record(definition);
  if (record.is_foreign()) refuse_taken_id(definition.instance.id, "that did not register through a gateway");
  return record;
}

void Agent::redefine(const Definition& definition, const std::optional<StoredDefinition>& before) {
  const Record record = read_own_record(definition);
  const StoredDefinition saved = definitions_.save(definition, before);
  if (!definition.check) return write_record(saved, record, conclave::Health::passing(), {});
  const bool was_checked = record.lease != conclave::LeaseId{};
  write_record(saved, record, was_checked ? record.instance.health : conclave::Health{definition.check->initial},
               conclave::grant_lease(client_, definition.check->ttl).or_throw().id);
}

void Agent::write_record(const StoredDefinition& definition, const Record& before, const conclave::Health& health,
                         conclave::LeaseId lease) {
  conclave::Instance instance = definition.instance;
  instance.health = health;
  if (health.level == conclave::HealthLevel::kWarning) instance.weight = definition.warning_weight;
  // Without heartbeats, nothing would restore Addr after the override is removed.
  const auto overridden =
      definition.check ? own_.get(conclave::service_override_key(instance)).or_throw() : std::nullopt;
  const std::string value = conclave::encode_service_record(instance, overridden ? overridden->value : "").or_throw();
  if (value == before.value && lease == before.lease) return;
  const std::string key = conclave::service_record_key(instance);
  commit(key, before.revision, conclave::op::put(key, value, {.lease = lease}));
  // Two users cannot share a transaction, so the definition is checked afterwards.
  const auto now = definitions_.find(instance.id);
  if (now && now->revision == definition.revision) return;
  if (!now || now->instance.service != instance.service) withdraw(definition, read_record(definition));
  refuse(Code::kAborted, "another request changed " + excerpt(instance.id) + " at the same time");
}

// Expiry protection may keep an instance listed unless its record drains before it disappears. That includes a record
// that has already expired, which is therefore written once more.
void Agent::withdraw(const Definition& definition, Record record) {
  if (record.is_foreign()) return;
  if (!record.exists()) {
    record.instance = definition.instance;
    record.instance.health = conclave::Health::critical("TTL expired");
    if (definition.check) record.lease = conclave::grant_lease(client_, definition.check->ttl).or_throw().id;
  }
  const std::string key = conclave::service_record_key(definition.instance);
  record.instance.draining = true;
  const std::string value = conclave::encode_service_record(record.instance).or_throw();
  commit(key, record.revision, conclave::op::put(key, value, {.lease = record.lease}));
  commit(key, written_, conclave::op::del(key));
}

void Agent::commit(const std::string& key, conclave::Revision expected, conclave::Op change) {
  const auto result =
      client_.commit(conclave::Txn().when(conclave::compare::mod_revision(key) == expected).then(std::move(change)))
          .or_throw();
  if (!result.succeeded) refuse(Code::kAborted, "another request changed " + excerpt(key) + " at the same time");
  written_ = result.revision;
}

}  // namespace gateway
