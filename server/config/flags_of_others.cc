// etcd's flags that do nothing here: because their subject does not exist in this server, or because it is still to
// come.
#include "config/flag.h"

namespace config {

namespace {

using Kind = Flag::Kind;

constexpr std::string_view kElection =
    "a starting member waits one to two election timeouts for a leader; a single member does not wait";
constexpr std::string_view kPreVote = "the pre-vote phase is always on, because elections on slow disks need it";
constexpr std::string_view kCatchUp =
    "log entries are retained for a lagging member while it catches up, within fixed limits";
constexpr std::string_view kPeerTimes = "peer connections use built-in timeouts";
constexpr std::string_view kDowngrade = "cluster downgrade is not supported";
constexpr std::string_view kReady =
    "the server waits up to three seconds for a leader, then accepts client connections";
constexpr std::string_view kEngine = "it tunes etcd's storage engine, which Conclave does not use";
constexpr std::string_view kProfiling = "it applies to the Go runtime; profile Conclave with perf";
constexpr std::string_view kRetention = "log segments and snapshots are kept exactly as long as they are needed";
constexpr std::string_view kCompaction = "compaction always works in slices of at most 2 ms between writes";
constexpr std::string_view kGone = "etcd's v2 API and proxy are not implemented";

constexpr std::string_view kOwnClient = "the JSON gateway is built into the server and needs no client certificate";
constexpr std::string_view kDiscovery = "cluster discovery is not implemented; use --initial-cluster";
constexpr std::string_view kRotation = "rotate the log with logrotate and SIGHUP, or use the journal";
constexpr std::string_view kTracing = "tracing is not implemented; remove the flag";

Flag no_effect(std::string_view name, Kind kind, std::string_view why, std::string_view values = "") {
  return {.name = name,
          .kind = kind,
          .standing = Flag::Standing::kNoEffect,
          .group = {},
          .initial = {},
          .text = why,
          .legal = {},
          .values = values,
          .store = {}};
}

// An option of a feature that is off. `defaults` cause no warning, because etcd's sample files set them.
Flag inactive(std::string_view name, Kind kind, std::string_view why, std::string_view defaults) {
  Flag flag = no_effect(name, kind, why);
  flag.initial = defaults;
  return flag;
}

Flag missing(std::string_view name, Kind kind, std::string_view advice, std::string_view harmless) {
  return {.name = name,
          .kind = kind,
          .standing = Flag::Standing::kMissing,
          .group = {},
          .initial = {},
          .text = advice,
          .legal = {},
          .values = harmless,
          .store = {}};
}

std::vector<Flag> make_flags_of_others() {
  return {
      no_effect("initial-election-tick-advance", Kind::kSwitch, kElection),
      no_effect("pre-vote", Kind::kSwitch, kPreVote),
      no_effect("snapshot-catchup-entries", Kind::kNumber, kCatchUp),
      no_effect("raft-read-timeout", Kind::kDuration, kPeerTimes),
      no_effect("raft-write-timeout", Kind::kDuration, kPeerTimes),
      no_effect("downgrade-check-time", Kind::kDuration, kDowngrade),
      no_effect("wait-cluster-ready-timeout", Kind::kDuration, kReady),

      no_effect("backend-batch-interval", Kind::kDuration, kEngine),
      no_effect("backend-batch-limit", Kind::kNumber, kEngine),
      no_effect("backend-bbolt-freelist-type", Kind::kText, kEngine, "array|map"),
      no_effect("txn-mode-write-with-shared-buffer", Kind::kSwitch, kEngine),
      no_effect("bootstrap-defrag-threshold-megabytes", Kind::kNumber, kEngine),
      no_effect("enable-pprof", Kind::kSwitch, kProfiling),
      no_effect("max-wals", Kind::kNumber, kRetention),
      no_effect("max-snapshots", Kind::kNumber, kRetention),
      no_effect("compaction-batch-limit", Kind::kNumber, kCompaction),
      no_effect("compaction-sleep-interval", Kind::kDuration, kCompaction),
      no_effect("unsafe-no-fsync", Kind::kSwitch, "this server always syncs before it acknowledges"),
      no_effect("enable-lease-checkpoint", Kind::kSwitch, "remaining lease TTLs always persist across restarts"),
      no_effect("enable-lease-checkpoint-persist", Kind::kSwitch,
                "remaining lease TTLs always persist across restarts"),
      no_effect("client-cert-file", Kind::kText, kOwnClient),
      no_effect("client-key-file", Kind::kText, kOwnClient),
      no_effect("stop-grpc-service-on-defrag", Kind::kSwitch, "a member keeps serving requests during defragmentation"),
      no_effect("v2-deprecation", Kind::kText, kGone, "not-yet|write-only|write-only-drop-data|gone"),
      no_effect("enable-v2", Kind::kSwitch, kGone),
      no_effect("enable-v2v3", Kind::kText, kGone),

      missing("enable-grpc-gateway", Kind::kSwitch, "the JSON gateway cannot be disabled; remove the flag", "true"),

      missing("discovery", Kind::kText, kDiscovery, ""),
      missing("discovery-token", Kind::kText, kDiscovery, ""),
      missing("discovery-endpoints", Kind::kText, kDiscovery, ""),
      inactive("discovery-dial-timeout", Kind::kDuration, kDiscovery, "2s"),
      inactive("discovery-request-timeout", Kind::kDuration, kDiscovery, "5s"),
      inactive("discovery-keepalive-time", Kind::kDuration, kDiscovery, "2s"),
      inactive("discovery-keepalive-timeout", Kind::kDuration, kDiscovery, "6s"),
      inactive("discovery-insecure-transport", Kind::kSwitch, kDiscovery, "true"),
      inactive("discovery-insecure-skip-tls-verify", Kind::kSwitch, kDiscovery, "false"),
      inactive("discovery-cert", Kind::kText, kDiscovery, ""),
      inactive("discovery-key", Kind::kText, kDiscovery, ""),
      inactive("discovery-cacert", Kind::kText, kDiscovery, ""),
      inactive("discovery-user", Kind::kText, kDiscovery, ""),
      inactive("discovery-password", Kind::kText, kDiscovery, ""),
      inactive("discovery-fallback", Kind::kText, kDiscovery, "exit|proxy"),
      inactive("discovery-proxy", Kind::kText, kDiscovery, ""),
      missing("discovery-srv", Kind::kText, kDiscovery, ""),
      inactive("discovery-srv-name", Kind::kText, kDiscovery, ""),

      missing("proxy", Kind::kText, kGone, "off|false|no"),
      inactive("proxy-failure-wait", Kind::kText, kGone, "5000"),
      inactive("proxy-refresh-interval", Kind::kText, kGone, "30000"),
      inactive("proxy-dial-timeout", Kind::kText, kGone, "1000"),
      inactive("proxy-write-timeout", Kind::kText, kGone, "5000"),
      inactive("proxy-read-timeout", Kind::kText, kGone, "0"),

      inactive("debug", Kind::kSwitch, "use --log-level=debug", "false"),
      inactive("log-package-levels", Kind::kText, "use --log-level", ""),
      inactive("log-output", Kind::kText, "use --log-outputs", "default|stderr"),
      inactive("logger", Kind::kText, "use --log-format to select json or console", "zap"),
      missing("enable-log-rotation", Kind::kSwitch, kRotation, "false"),
      inactive("log-rotation-config-json", Kind::kText, kRotation,
               R"({"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}|)"),
      missing("enable-distributed-tracing", Kind::kSwitch, kTracing, "false"),
      inactive("distributed-tracing-address", Kind::kText, kTracing, "localhost:4317"),
      inactive("distributed-tracing-service-name", Kind::kText, kTracing, "etcd"),
      inactive("distributed-tracing-instance-id", Kind::kText, kTracing, ""),
      inactive("distributed-tracing-sampling-rate", Kind::kNumber, kTracing, "0"),

      missing("memory-mlock", Kind::kSwitch, "disable swap for the server's cgroup instead", "false"),
      missing("set-member-localaddr", Kind::kSwitch,
              "the operating system selects the source address of peer connections; remove the flag", "false"),
  };
}

}  // namespace

const std::vector<Flag>& flags_of_others() {
  static const std::vector<Flag> flags = make_flags_of_others();
  return flags;
}

}  // namespace config
