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
  const bool pauses = result.outcome.contact == Contact::kAccepted && !result.health;  // too briefly to count
  const bool responds = pauses ? check.responds : result.outcome.contact == Contact::kResponse;
  const bool turned = std::exchange(check.responds, responds) != responds;
  const bool never_started =
      check.outage.from_ms == 0 && check.failing_since_ms != 0 && now_ms - check.failing_since_ms > kStartupMs;
  const bool outage_begins = !result.outcome.accepted() && (turned || result.vanished || never_started);
  if (outage_begins) check.outage = {.from_ms = now_ms};
  if (turned && responds && check.outage.from_ms != 0 && check.outage.until_ms == 0) check.outage.until_ms = now_ms;
  bool changed = remember_addresses(check, result.outcome) || turned || outage_begins;
  if (const auto& health = result.health) {
    const bool critical = health->level == kCritical;
    if (critical && result.may_deregister && check.failing_since_ms != 0 && check.retention.count() != 0 &&
        std::chrono::milliseconds(now_ms - check.failing_since_ms) >= check.retention)
      return {Effect::Kind::kDeregisters, "after DeregisterCriticalServiceAfter: " + health->reason};
    if (health->level != check.health.level || (critical && (check.failing_since_ms == 0 || turned))) {
      changed = true;
      check.health = *health;
      check.withheld.reset();
      if (!critical || check.failing_since_ms == 0) check.failing_since_ms = critical ? now_ms : 0;
    }
  }
  return {changed ? Effect::Kind::kChanged : Effect::Kind::kNone};
}

Effect apply_port_use(Definition& definition, const PortUse& use, std::int64_t now_ms) {
  // After a swap, the other instance's prober needs this definition as evidence, even if it must first take over.
  constexpr std::int64_t kEvidenceMs = 15'000;
  ActiveCheck& first = definition.checks.active.front();
  if (first.superseded_ms != 0) {
    if (now_ms - first.superseded_ms < kEvidenceMs) return {};
    return {Effect::Kind::kDeregisters, "because another instance has its address and port"};
  }
  if (use.successor == nullptr) {
    const bool same = std::exchange(first.port_shared_with, use.shared_with) == use.shared_with;
    return {same ? Effect::Kind::kNone : Effect::Kind::kChanged};
  }
  first.superseded_ms = now_ms;
  for (ActiveCheck& check : definition.checks.active) {
    check.health = conclave::Health::critical("another instance has taken the address and port");
    check.responds = false;
    check.withheld.reset();
    if (check.failing_since_ms == 0) check.failing_since_ms = now_ms;
  }
  return {Effect::Kind::kChanged, "has lost its address and port to " +
                                      excerpt(use.successor->service + "/" + use.successor->id) +
                                      "; if it still runs there, register it again"};
}

Effect withhold(ActiveCheck& check, bool withheld, std::int64_t now_ms) {
  if (withheld ? check.health.level == kCritical : !check.withheld) return {};
  if (withheld) {
    check.withheld = std::exchange(check.health, conclave::Health::critical("no gateway runs the check")).level;
    if (std::exchange(check.responds, false)) check.outage = {.from_ms = now_ms};  // its address may be reused
  } else {
    check.health = {std::exchange(check.withheld, std::nullopt).value()};
  }
  return {Effect::Kind::kChanged};
}

void store_edit(const conclave::Client& client, const std::string& prober, const Definition& probed, const Edit& edit,
                const Log& log) {
  DefinitionStore definitions(client);
  RecordStore records(client, client);
  const Record record = records.read(probed);
  auto stored = definitions.reload(probed);
  if (!stored || stored->instance.address != probed.instance.address) return;
  const Effect effect = edit(*stored);
  const bool ends = effect.kind == Effect::Kind::kDeregisters;
  // Only a heartbeat restores an instance whose TTL has expired.
  const bool listed = !record.is_foreign() && (record.exists() || !stored->checks.ttl);
  const std::string value = listed ? records.encode(*stored) : record.value;
  if (effect.kind == Effect::Kind::kNone && value == record.value) return;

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
  if (!ends && !effect.cause.empty()) log(excerpt(record_key) + " " + effect.cause);
  if (!ends) return;
  stored->revision = result.revision;
  records.withdraw(*stored, record);
  definitions.remove(*stored);
  log("deregistered " + excerpt(record_key) + " " + effect.cause);
}

}  // namespace gateway
