#include "sim/sdk/plan.h"

#include <algorithm>
#include <array>

#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {

namespace {

constexpr std::array kFaultNames{"member frozen", "member killed",    "member powered off", "member isolated",
                                 "stream cut",    "client paused",    "permission revoked", "restore",
                                 "compaction",    "clients evicted",  "client ended",       "key deleted",
                                 "session ended", "callback blocked", "large message"};
constexpr Fault kFirstReliableFault = Fault::kCompact;  // it and the later ones leave the cluster reachable

MessageFaults choose_message_faults(Dice& dice) {
  const auto rate = [&dice] { return dice.pick<std::uint64_t>({0, 2, 5, 15}); };
  return {.drop_request = rate(),
          .delay_request = 2 * rate(),
          .drop_response = rate(),
          .delay_response = rate(),
          .spare_leases = !dice.one_in(3),
          .delay_max = dice.pick<Time>({200ms, 2s, 10s})};
}

std::set<Fault> choose_faults(Dice& dice, Fault first) {
  std::set<Fault> faults;
  for (auto i = static_cast<std::size_t>(first); i < kFaultNames.size(); ++i) {
    const auto fault = static_cast<Fault>(i);
    if (dice.percent(fault >= kFirstReliableFault ? 40 : 18)) faults.insert(fault);
  }
  return faults;
}

}  // namespace

const char* name_of(Fault fault) { return kFaultNames.at(static_cast<std::size_t>(fault)); }

Plan Plan::of(std::uint64_t seed, const std::string& workload) {
  Dice dice(seed);
  Plan plan;
  plan.cluster = {.seed = seed, .size = dice.pick<std::size_t>({1, 3}), .etcd_features = dice.one_in(3)};
  plan.clients = 2 + dice.below(2);
  plan.load_time = dice.between(3s, 7s);
  plan.fault_interval_max = dice.pick<Time>({400ms, 1500ms, 4s});
  plan.restless_watches = dice.one_in(2);

  const std::uint64_t severity = dice.below(10);
  if (severity >= 1) plan.faults = choose_faults(dice, severity == 1 ? kFirstReliableFault : Fault{});
  if (severity >= 3) plan.messages = choose_message_faults(dice);
  plan.cluster.authentication = dice.one_in(10) || plan.has(Fault::kRevokePermission);
  plan.restore_keeps_cluster_id = dice.one_in(2);
  if (!plan.cluster.etcd_features && dice.one_in(4)) plan.upgrade_after = dice.between({}, plan.load_time / 2);

  const std::vector<WorkloadType>& types = workload_types();
  plan.workloads = {types[seed % types.size()].name};
  if (const char* second = types[dice.below(types.size())].name; dice.one_in(4) && second != plan.workloads[0])
    plan.workloads.emplace_back(second);
  if (!workload.empty()) plan.workloads = {workload};
  for (const WorkloadType& type : types) {
    if (type.needs_visible_restore && std::ranges::count(plan.workloads, type.name) > 0)
      plan.restore_keeps_cluster_id = false;
  }
  plan.idles_early = dice.one_in(3);
  plan.call_timeout = dice.pick<std::chrono::milliseconds>({5s, 5s, 2s, 1min, std::chrono::milliseconds::max()});
  if (severity >= 2 && plan.cluster.size > 1 && !plan.has(Fault::kRestore) && dice.one_in(3))
    plan.doomed_member = dice.below(plan.cluster.size);
  if (dice.one_in(5)) plan.crowd = dice.pick<std::size_t>({6, 24, 40});
  return plan;
}

bool Plan::has_message_faults() const {
  return messages.drop_request + messages.delay_request + messages.drop_response + messages.delay_response > 0;
}

bool Plan::reliable() const {
  return !has_message_faults() && !doomed_member && (faults.empty() || *faults.begin() >= kFirstReliableFault);
}

std::string Plan::describe() const {
  std::string text = std::to_string(cluster.size) + " members, " + std::to_string(clients) + " clients";
  for (const std::string& workload : workloads) text += ", " + workload;
  if (crowd != 0) text += ", " + std::to_string(crowd) + " callers each";
  if (cluster.etcd_features) text += ", etcd's features";
  if (upgrade_after) text += ", upgraded";
  if (cluster.authentication) text += ", authentication";
  if (idles_early) text += ", idles early";
  text += ", call timeout " + std::to_string(call_timeout.count()) + " ms; faults:";
  if (doomed_member) text += " [m" + std::to_string(*doomed_member) + " never heals]";
  if (has_message_faults()) text += " [messages]";
  for (const Fault fault : faults) text += std::string(" [") + name_of(fault) + "]";
  if (has(Fault::kRestore) && restore_keeps_cluster_id) text += " [same cluster ID]";
  return text;
}

}  // namespace sim::sdk
