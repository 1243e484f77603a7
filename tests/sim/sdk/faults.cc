#include "sim/sdk/faults.h"

#include <algorithm>
#include <utility>

namespace sim::sdk {

namespace {
constexpr Time kOutageMax = 6s;  // longer than the sessions' TTLs
}

Faults::Faults(Simulation& sim, std::function<App&()> any_app, Work replace_app)
    : sim_(sim), any_app_(std::move(any_app)), replace_app_(std::move(replace_app)), broken_(sim.plan.cluster.size) {}

void Faults::start() {
  sim_.network.faults = sim_.plan.messages;
  if (!sim_.plan.reliable()) sim_.scheduler.stall_max = sim_.dice.pick<Time>({1ms, 20ms});
  const Time often = sim_.plan.fault_interval_max;
  const Time rarely = 2 * often + 3s;
  repeat(Fault::kFreezeMember, rarely, [this] { break_member(&Members::freeze); });
  repeat(Fault::kKillMember, rarely, [this] { break_member(&Members::kill); });
  repeat(Fault::kPowerOffMember, rarely, [this] { break_member(&Members::power_off); });
  repeat(Fault::kIsolateMember, rarely, [this] { break_member(&Members::isolate); });
  repeat(Fault::kPauseClient, rarely, [this] { pause_client(); });
  repeat(Fault::kRevokePermission, rarely, [this] { revoke_permission(); });
  repeat(Fault::kEndClient, rarely, replace_app_);
  repeat(Fault::kCompact, often / 2, [this] { compact(); });
  repeat(Fault::kEvictClients, 2 * often, [this] { sim_.members->evict_clients(); });
  repeat(Fault::kCutStream, often, [this] { sim_.network.cut_a_stream(); });
  if (sim_.plan.has(Fault::kRestore))
    sim_.after(sim_.dice.between({}, sim_.plan.load_time / 2), [this] { back_up_and_restore(); });
  if (const auto doomed = sim_.plan.doomed_member)
    sim_.after(sim_.dice.between({}, sim_.plan.load_time), [this, doomed] { doom_member(*doomed); });
}

void Faults::repeat(Fault fault, Time interval_max, const Work& inject) {
  if (!sim_.plan.has(fault)) return;
  sim_.after(sim_.dice.between({}, interval_max), [=, this] {
    if (!sim_.injects(fault, 1)) return;
    inject();
    repeat(fault, interval_max, inject);
  });
}

// A member that is restarting has no process to freeze, and will serve requests as soon as it is up.
void Faults::strike(std::size_t member, void (Members::*fault)(std::size_t)) {
  (*sim_.members.*fault)(member);
  // NOLINTNEXTLINE(bugprone-compare-pointer-to-member-virtual-function): GCC and Clang compare the vtable offsets.
  sim_.network.hold_requests(member, fault == &Members::freeze && sim_.members->process(member) != 0);
}

void Faults::break_member(void (Members::*fault)(std::size_t)) {
  const std::size_t member = sim_.dice.below(broken_.size());
  if (broken_[member] || member == sim_.plan.doomed_member) return;
  broken_[member] = true;
  sim_.journal.note("at m" + std::to_string(member));
  strike(member, fault);
  sim_.after(sim_.dice.spread(200ms, kOutageMax), [this, member] { recover_member(member); });
}

void Faults::recover_member(std::size_t member) {
  if (!broken_[member]) return;
  broken_[member] = false;
  sim_.journal.note("m" + std::to_string(member) + " recovers");
  sim_.members->recover(member);
  sim_.network.hold_requests(member, false);
}

void Faults::doom_member(std::size_t member) {
  using enum Members::Defect;
  sim_.journal.count("fault: member never heals");
  if (sim_.dice.one_in(4)) {
    const auto fault = sim_.dice.pick({&Members::freeze, &Members::power_off, &Members::isolate});
    sim_.journal.note("m" + std::to_string(member) + " is permanently frozen, powered off or isolated");
    return strike(member, fault);
  }
  const auto defect = sim_.dice.pick({kSlowDisk, kHungLog, kHungStore, kHungRaft, kCannotSend, kCannotReceive});
  sim_.journal.note("m" + std::to_string(member) + " gets defect " + std::to_string(static_cast<int>(defect)));
  sim_.members->impair(member, defect);
}

void Faults::pause_client() {
  App& app = any_app_();
  sim_.journal.note("at " + app.name());
  app.pause();
  paused_.push_back(&app);
  sim_.after(sim_.dice.spread(200ms, kOutageMax), [&app] { app.resume(); });
}

void Faults::revoke_permission() {
  sim_.members->permit(sim_.dice.pick({Members::Permission::kNone, Members::Permission::kRead}));
  sim_.after(sim_.dice.spread(10ms, 2s), [this] { sim_.members->permit(Members::Permission::kReadWrite); });
}

void Faults::compact() {
  const auto kept = static_cast<std::int64_t>(sim_.dice.pick({0, 0, 1, 5}));
  sim_.members->compact(std::max<std::int64_t>(1, sim_.history().revision() - kept));
}

void Faults::back_up_and_restore() {
  sim_.members->back_up();
  sim_.after(sim_.dice.spread(50ms, 3s), [this] {
    if (!sim_.injects(Fault::kRestore, 1)) return;
    for (std::size_t member = 0; member < broken_.size(); ++member) recover_member(member);
    sim_.members->restore(!sim_.plan.restore_keeps_cluster_id);
  });
}

void Faults::heal() {
  sim_.network.faults = {};
  sim_.scheduler.stall_max = 1ms;
  for (std::size_t member = 0; member < broken_.size(); ++member) recover_member(member);
  for (App* app : paused_) app->resume();
}

bool Faults::healed() {
  if (sim_.plan.cluster.authentication && sim_.members->permission() != Members::Permission::kReadWrite) {
    sim_.members->permit(Members::Permission::kReadWrite);
    return false;
  }
  return sim_.members->converged(sim_.plan.doomed_member) && sim_.scheduler.now() > sim_.network.last_arrival() + 50ms;
}

}  // namespace sim::sdk
