// What a seed chooses before its run starts. Each seed enables only some faults, so that rare ones are not masked.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/sdk/clients/client_network.h"

namespace sim::sdk {

enum class Fault : std::uint8_t {
  kFreezeMember,
  kKillMember,
  kPowerOffMember,
  kIsolateMember,
  kCutStream,
  kPauseClient,
  kRevokePermission,
  kRestore,
  kCompact,
  kEvictClients,
  kEndClient,  // Client::close or destruction, with calls pending
  // The workloads inject these.
  kDeleteKey,
  kEndSession,
  kBlockCallback,
  kLargeMessage,
};

struct Plan {
  // A `workload` that is not empty replaces the seed's choice.
  static Plan of(std::uint64_t seed, const std::string& workload = "");

  bool has(Fault fault) const { return faults.contains(fault); }
  bool has_message_faults() const;
  bool faultless() const { return faults.empty() && reliable(); }  // calls still time out and are canceled
  bool reliable() const;                                           // every client can always reach a leader
  bool all_identified() const { return !cluster.etcd_features && !upgrade_after; }  // no client uses the fallback
  std::size_t callers(std::size_t usual) const { return crowd != 0 ? crowd : usual; }
  std::string describe() const;

  Members::Options cluster = {};
  // Exactly-once writes become available after this time, and some clients never use them, as earlier SDKs do not.
  std::optional<Time> upgrade_after = std::nullopt;
  std::size_t clients = 2;
  std::size_t crowd = 0;  // if not 0, so many callers in each client use a recipe at once
  std::vector<std::string> workloads = {};
  Time load_time = 8s;
  MessageFaults messages = {};
  std::set<Fault> faults = {};
  Time fault_interval_max = 1s;
  bool restore_keeps_cluster_id = false;
  bool restless_watches = false;  // the client replaces and merges its watch streams much more often than usual
  std::optional<std::size_t> endpoints = std::nullopt;  // of each client; by default, a sixth of them get only one
  std::chrono::milliseconds call_timeout = 5s;
  // This member gets a fault during the load that never heals. It is no client's only endpoint.
  std::optional<std::size_t> doomed_member = std::nullopt;
  bool idles_early = false;  // the client confirms its ID and releases its results after short pauses
};

const char* name_of(Fault fault);

}  // namespace sim::sdk
