#include "gateway/agent/record_store.h"

#include "conclave/lease.h"
#include "conclave/service_record.h"
#include "gateway/support/text.h"

namespace gateway {

Record RecordStore::read(const Definition& definition) const {
  const std::string key = conclave::service_record_key(definition.instance);
  const auto kv = own_.get(key).or_throw();
  if (!kv) return {};
  return {conclave::decode_service_record(key, kv->value).value_or(conclave::Instance{}), kv->mod_revision, kv->lease,
          kv->value};
}

std::string RecordStore::encode(const Definition& definition) const {
  const auto& [ttl, active] = definition.checks;
  conclave::Instance instance = definition.instance;
  instance.health = ttl ? ttl->health : conclave::Health::passing();
  for (const ActiveCheck& check : active) {
    if (check.health.level > instance.health.level) instance.health = check.health;
  }
  if (instance.health.level == conclave::HealthLevel::kWarning) instance.weight = definition.warning_weight;
  instance.health_unknown =
      instance.health.level != conclave::HealthLevel::kCritical && std::ranges::any_of(active, &ActiveCheck::unprobed);
  if (instance.health_unknown) instance.health = conclave::Health::warning(kUnprobedReason);
  if (definition.port.is_taken()) instance.health = definition.port.health();
  const auto overridden = own_.get(conclave::service_override_key(instance)).or_throw();
  return conclave::encode_service_record(instance, overridden ? overridden->value : "").or_throw();
}

conclave::LeaseId RecordStore::renew(const Record& record, std::chrono::seconds ttl, bool redefined) const {
  if (record.lease == conclave::LeaseId{}) return conclave::grant_lease(writer_, ttl).or_throw().id;
  const auto renewed = conclave::keep_lease_alive(writer_, record.lease);
  if (!renewed && renewed.error().code != Code::kNotFound) throw conclave::Exception(renewed.error());
  if (renewed && (!redefined || *renewed == ttl)) return record.lease;
  const conclave::Lease granted = conclave::grant_lease(writer_, ttl).or_throw();
  return renewed && *renewed == granted.ttl ? record.lease : granted.id;  // the server raises a short TTL
}

void RecordStore::write(const Definition& definition, const Record& before, const std::string& value,
                        conclave::LeaseId lease) {
  const std::string key = conclave::service_record_key(definition.instance);
  commit(key, before.revision, conclave::op::put(key, value, {.lease = lease}));
}

// Expiry protection may keep an instance listed unless its record drains before it disappears. That includes a record
// that has already expired, which is therefore written once more.
void RecordStore::withdraw(const Definition& definition, Record record) {
  if (record.is_foreign()) return;
  if (!record.exists()) {
    record.instance = definition.expired();
    if (const auto& check = definition.checks.ttl) record.lease = renew(record, check->ttl, false);
  }
  record.instance.draining = true;
  write(definition, record, conclave::encode_service_record(record.instance).or_throw(), record.lease);
  const std::string key = conclave::service_record_key(definition.instance);
  commit(key, written_, conclave::op::del(key));
}

void RecordStore::commit(const std::string& key, conclave::Revision expected, conclave::Op change) {
  const auto result =
      writer_.commit(conclave::Txn().when(conclave::compare::mod_revision(key) == expected).then(std::move(change)))
          .or_throw();
  if (!result.succeeded) refuse_concurrent_change(key);
  written_ = result.revision;
}

}  // namespace gateway
