#include "gateway/checks/results.h"

#include <absl/time/clock.h>

#include "conclave/service_record.h"
#include "gateway/agent/definition_store.h"
#include "gateway/agent/record_store.h"
#include "gateway/definition/format.h"
#include "probe/runner.h"

namespace gateway {
namespace {

bool ends_registration(const ActiveCheck& check, const conclave::Health& health) {
  return health.level == conclave::HealthLevel::kCritical && check.failing_since_ms != 0 &&
         check.retention.count() != 0 &&
         absl::Now() - absl::FromUnixMillis(check.failing_since_ms) >= absl::FromChrono(check.retention);
}

}  // namespace

// The server also checks the permissions of the branch that does not run.
void require_result_permission(const conclave::Client& client, const conclave::CallOptions& call) {
  const auto result = client.commit(conclave::Txn().otherwise(conclave::op::put("/services/", "")), call);
  if (!result && result.error().code == Code::kPermissionDenied)
    refuse(Code::kInternal, "with --check-networks, the gateway's own user must read and write /services/");
  if (!result) throw conclave::Exception(result.error());
}

// A check keeps its first reason, because the symptoms of one failure often alternate. Whether the instance responds
// decides whether another may take its ID.
bool has_effect(const ActiveCheck& check, const conclave::Health& health) {
  return health.level != check.health.level || ends_registration(check, health) ||
         (health.level == conclave::HealthLevel::kCritical &&
          (check.failing_since_ms == 0 || probe::is_response(health) != probe::is_response(check.health)));
}

void store_result(const conclave::Client& client, const std::string& prober, const Definition& probed,
                  const ActiveCheck& check, const conclave::Health& health, const Log& log) {
  DefinitionStore definitions(client);
  RecordStore records(client, client);
  const Record record = records.read(probed);
  auto stored = definitions.reload(probed);
  if (!stored || stored->instance.address != probed.instance.address) return;
  const auto own = std::ranges::find(stored->checks.active, check.id, &ActiveCheck::id);
  if (own == stored->checks.active.end() || own->target != check.target) return;
  const bool changed = has_effect(*own, health);
  const bool ends = ends_registration(*own, health);
  if (changed && !ends) {
    own->health = health;
    if (own->failing_since_ms == 0) own->failing_since_ms = absl::ToUnixMillis(absl::Now());
    if (health.level != conclave::HealthLevel::kCritical) own->failing_since_ms = 0;
  }
  // Only a heartbeat restores an instance whose TTL has expired.
  const bool listed = !record.is_foreign() && (record.exists() || !stored->checks.ttl);
  const std::string value = listed ? records.encode(*stored) : record.value;
  if (!changed && value == record.value) return;

  // The definition is always written, so that a concurrent registration or deregistration starts again.
  const std::string key = definition_key(*stored);
  const std::string record_key = conclave::service_record_key(stored->instance);
  conclave::Txn change;
  change.when(conclave::compare::exists(prober), conclave::compare::mod_revision(key) == stored->revision,
              conclave::compare::mod_revision(record_key) == record.revision);
  change.then(conclave::op::put(key, encode_definition(*stored), {.lease = stored->lease}));
  if (value != record.value && !ends) change.then(conclave::op::put(record_key, value, {.lease = record.lease}));
  const auto result = client.commit(change).or_throw();
  if (!result.succeeded) refuse_concurrent_change(key);
  if (!ends) return;
  stored->revision = result.revision;
  records.withdraw(*stored, record);
  definitions.remove(*stored);
  log("deregistered " + excerpt(record_key) + " after DeregisterCriticalServiceAfter: " + health.reason);
}

}  // namespace gateway
