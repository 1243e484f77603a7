#include "gateway/checks/results.h"

#include <algorithm>
#include <utility>

#include "conclave/service_record.h"
#include "gateway/agent/definition_store.h"
#include "gateway/agent/record_store.h"
#include "gateway/definition/format.h"

namespace gateway {
namespace {

constexpr auto kCritical = conclave::HealthLevel::kCritical;

// A name whose lookups return changing subsets causes no writes.
bool remember_addresses(ActiveCheck& check, const probe::Outcome& outcome) {
  const auto& found = outcome.addresses;
  const bool stale = outcome.kind == probe::Outcome::Kind::kNoAddress
                         ? !check.addresses.empty()
                         : !found.empty() && std::ranges::find_first_of(found, check.addresses) == found.end();
  if (stale) check.addresses = found;
  return stale;
}

}  // namespace

// The server also checks the permissions of the branch that does not run.
void require_result_permission(const conclave::Client& client, const conclave::CallOptions& call) {
  const auto result = client.commit(conclave::Txn().otherwise(conclave::op::put("/services/", "")), call);
  if (!result && result.error().code == Code::kPermissionDenied)
    refuse(Code::kInternal, "with --check-networks, the gateway's own user must read and write /services/");
  if (!result) throw conclave::Exception(result.error());
}

// A check keeps its first reason, because the symptoms of one failure often alternate.
Effect apply_result(ActiveCheck& check, const ProbeResult& result, std::int64_t now_ms) {
  using Contact = probe::Outcome::Contact;
  const bool pauses = result.outcome.contact != Contact::kResponse && !result.health;  // too briefly to count
  const bool responds = pauses ? check.responds : result.outcome.contact == Contact::kResponse;
  const bool turned = std::exchange(check.responds, responds) != responds;
  bool changed = remember_addresses(check, result.outcome) || turned;
  changed |= std::exchange(check.unprobed, false);
  if (const auto& health = result.health) {
    const bool critical = health->level == kCritical;
    if (critical && result.may_deregister && check.failing_since_ms != 0 && check.retention.count() != 0 &&
        std::chrono::milliseconds(now_ms - check.failing_since_ms) >= check.retention)
      return {Effect::Kind::kDeregisters, "after DeregisterCriticalServiceAfter: " + health->reason};
    if (health->level != check.health.level || (critical && (check.failing_since_ms == 0 || turned))) {
      changed = true;
      check.health = *health;
      if (!critical || check.failing_since_ms == 0) check.failing_since_ms = critical ? now_ms : 0;
    }
  }
  return {changed ? Effect::Kind::kChanged : Effect::Kind::kNone};
}

void store_edit(const conclave::Client& client, const std::string& prober, const Definition& probed, const Edit& edit,
                const Log& log) {
  DefinitionStore definitions(client);
  RecordStore records(client, client);
  const Record record = records.read(probed);
  auto stored = definitions.reload(probed);
  if (!stored || stored->instance.address != probed.instance.address) return;
  if (auto& [ttl, active] = stored->checks; ttl && active.empty()) ttl->health = record.instance.health;
  const Effect effect = edit(*stored);
  const bool ends = effect.kind == Effect::Kind::kDeregisters;
  // Only a heartbeat restores an instance whose TTL has expired.
  const bool listed = !record.is_foreign() && (record.exists() || stored->checks.only_active());
  const std::string value = listed ? records.encode(*stored) : record.value;
  if (effect.kind == Effect::Kind::kNone && value == record.value) return;

  // The definition is always written, so that a concurrent registration or deregistration starts again.
  const std::string key = definition_key(*stored);
  const std::string record_key = conclave::service_record_key(stored->instance);
  conclave::Txn change;
  if (!prober.empty()) change.when(conclave::compare::exists(prober));
  change.when(conclave::compare::mod_revision(key) == stored->revision,
              conclave::compare::mod_revision(record_key) == record.revision);
  change.then(conclave::op::put(key, encode_definition(*stored), {.lease = stored->lease}));
  if (value != record.value && !ends) change.then(conclave::op::put(record_key, value, {.lease = record.lease}));
  const auto result = client.commit(change).or_throw();
  if (!result.succeeded) refuse_concurrent_change(key);
  if (!ends && !effect.cause.empty()) log(excerpt(record_key) + " " + effect.cause);
  // Expiry protection may still serve an instance without a record.
  if (stored->checks.ttl && stored->port.is_taken() && !record.exists() && !ends) records.withdraw(*stored, record);
  if (!ends) return;
  stored->revision = result.revision;
  records.withdraw(*stored, record);
  definitions.remove(*stored);
  log("deregistered " + excerpt(record_key) + " " + effect.cause);
}

}  // namespace gateway
