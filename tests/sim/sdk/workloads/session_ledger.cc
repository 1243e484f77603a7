#include "sim/sdk/workloads/session_ledger.h"

#include <algorithm>
#include <utility>

namespace sim::sdk {

namespace {

constexpr Time kSampleInterval = 100ms;
constexpr Time kLostEarly = 20ms;  // as conclave/session.h promises
// A failover may take 1.3 s. The samples see up to one interval less of it.
constexpr Time kFailoverMax = 1300ms - kSampleInterval;

}  // namespace

void SessionLedger::after(Time delay, void (SessionLedger::*step)()) {
  sim_.after(delay, [weak = weak_from_this(), step] {
    if (const auto self = weak.lock()) (*self.*step)();
  });
}

Time SessionLedger::held_until(const Lease& lease) const {
  return app_.process.renewals.renewed_at(lease.id) + lease.ttl - kLostEarly;
}

void SessionLedger::check() {
  if (!session_ || app_.ending()) return lease_.reset();
  const Time now = sim_.scheduler.now();
  std::optional<Lease> held;
  app_.process.run_inside([&] {
    if (session_->held()) held = Lease{.id = number(session_->lease()), .ttl = session_->ttl()};
  });
  if (lease_ && (!held || held->id != lease_->id)) check_loss(*std::exchange(lease_, std::nullopt));
  if (!held) return;
  if (now >= held_until(*held)) violation(*held, "is held for longer than the TTL since its last renewal was sent");
  if (!lease_) {
    held->renewed_at = app_.process.renewals.renewed_at(held->id);
    held->counts_from = next_grant_from_;
    held->unhindered_since = now;
    lease_ = held;
  }
  next_grant_from_ = now;
}

void SessionLedger::sample() {
  after(kSampleInterval, &SessionLedger::sample);
  check();
  if (!lease_) return;
  Lease& lease = *lease_;
  if (const Time renewed_at = app_.process.renewals.renewed_at(lease.id); renewed_at != lease.renewed_at) {
    lease.renewed_at = renewed_at;
    lease.longest_chance = {};
    if (!app_.process.paused) lease.counts_from = renewed_at;
  }
  measure_chance(lease);
  // A TTL that is counted from the response ends only one round trip too late.
  if (const Time left = held_until(lease) - sim_.scheduler.now(); left < kSampleInterval)
    after(left, &SessionLedger::check);
}

// A keepalive is unhindered while its process runs, its user has permission, no fault strikes its messages, and one of
// the client's endpoints can commit. A faulty member is therefore no excuse beside a healthy one.
void SessionLedger::measure_chance(Lease& lease) {
  const Time now = sim_.scheduler.now();
  const Time due = lease.renewed_at + lease.ttl / 3;
  const auto applied = std::exchange(probe_applied_, nullptr);
  if (now < due) return;
  const bool denied = sim_.plan.cluster.authentication && sim_.members->permission() != Members::Permission::kReadWrite;
  if (app_.process.paused || denied || (applied && !*applied)) lease.unhindered_since = now;
  lease.unhindered_since = std::max({lease.unhindered_since, due, app_.process.renewals.disturbed_at()});
  lease.longest_chance = std::max(lease.longest_chance, now - lease.unhindered_since);
  if (applied && *applied) sim_.journal.count("overdue keepalive had a member to reach");

  probe_applied_ = std::make_shared<bool>(false);
  for (const std::size_t member : app_.process.endpoints)
    sim_.members->probe(member, lease.id, [flag = probe_applied_] { *flag = true; });
}

void SessionLedger::check_loss(const Lease& lease) {
  if (sim_.revoked_leases.contains(lease.id) || sim_.moment().history > 0) return;
  sim_.journal.count("session expired");
  if (sim_.scheduler.now() < lease.counts_from + lease.ttl - kLostEarly)
    violation(lease, "was lost needlessly, before the end of its TTL");
  if (lease.longest_chance >= std::max(lease.ttl / 2, kFailoverMax))
    violation(lease, "was lost needlessly: nothing hindered its keepalive for " +
                         std::to_string(lease.longest_chance / 1ms) + " ms");
}

void SessionLedger::violation(const Lease& lease, const std::string& text) {
  sim_.journal.violation(app_.name() + "'s session with lease " + std::to_string(lease.id) + " " + text);
}

}  // namespace sim::sdk
