// The flags that work, in the order of --help.
#include <algorithm>
#include <limits>

#include "base/text.h"
#include "config/config_file.h"
#include "config/duration.h"
#include "config/flag.h"
#include "config/flag_table.h"

namespace config {

namespace {

constexpr std::string_view kMember = "Member";
constexpr std::string_view kClustering = "Clustering";
constexpr std::string_view kLimits = "Limits";
constexpr std::string_view kHistory = "History";
constexpr std::string_view kLogging = "Logging";
constexpr std::string_view kOurs = "Conclave-specific";

constexpr std::string_view kLegalUrls =
    "comma separated URLs of the form http://host:port, https://host:port, unix://file or unixs://file, such as "
    "http://127.0.0.1:2379";
constexpr uint64_t kRequestBytesMax = uint64_t{512} * 1024 * 1024;  // well below the store's limit for one row
constexpr uint64_t kCacheBytesMin = uint64_t{1} * 1024 * 1024;
constexpr uint32_t kIoThreadsMax = 64;

Store store_milliseconds(std::chrono::milliseconds Options::*member, int64_t max) {
  return [=](Draft& draft, std::string_view value) -> Result<bool> {
    const auto number = parse_number(value);
    if (!number || *number < 1 || *number > max) return false;
    draft.options.*member = std::chrono::milliseconds(*number);
    return true;
  };
}

// `given` notes that the flag was set, for checks.cc.
Store store_urls(std::vector<Url> Options::*member, bool Draft::*given = nullptr) {
  return [=](Draft& draft, std::string_view value) -> Result<bool> {
    auto urls = parse_urls(value);
    if (!urls) return false;
    draft.options.*member = std::move(*urls);
    if (given != nullptr) draft.*given = true;
    return true;
  };
}

Result<bool> store_cluster_state(Draft& draft, std::string_view value) {
  draft.options.existing = value == "existing";
  return value == "new" || value == "existing";
}

Result<bool> store_concurrent_streams(Draft& draft, std::string_view value) {
  constexpr int64_t kUnlimited = std::numeric_limits<uint32_t>::max();
  const auto count = parse_number(value);
  if (!count || *count < 1 || *count > kUnlimited) return false;
  draft.options.max_concurrent_streams =
      *count == kUnlimited ? Options{}.max_concurrent_streams : static_cast<uint32_t>(*count);
  return true;
}

Result<bool> store_quota(Draft& draft, std::string_view value) {
  const auto bytes = parse_number(value);
  if (!bytes) return false;
  draft.options.quota_backend_bytes = *bytes == 0 ? Options{}.quota_backend_bytes : *bytes;
  return true;
}

Result<bool> store_snapshot_count(Draft& draft, std::string_view value) {
  const auto count = parse_number(value);
  if (!count || *count < 0) return false;
  draft.options.snapshot_count = *count == 0 ? Options{}.snapshot_count : static_cast<uint64_t>(*count);
  return true;
}

Result<bool> store_progress_interval(Draft& draft, std::string_view value) {
  const auto interval = parse_duration(value);
  if (!interval || *interval < std::chrono::milliseconds(100)) return false;
  draft.options.watch_progress_notify_interval = *interval;
  return true;
}

Result<bool> store_log_level(Draft& draft, std::string_view value) {
  constexpr std::string_view kNames[] = {"debug", "info", "warn", "error", "panic", "fatal"};
  const auto* found = std::find(std::begin(kNames), std::end(kNames), value);
  if (found == std::end(kNames)) return false;
  draft.options.log.level = static_cast<LogLevel>(found - std::begin(kNames));
  return true;
}

Result<bool> store_log_format(Draft& draft, std::string_view value) {
  draft.options.log.json = value == "json";
  return value == "json" || value == "console";
}

Result<bool> store_log_outputs(Draft& draft, std::string_view value) {
  std::vector<std::string> outputs = split_at(',', value);
  bool has_default = false;
  for (std::string& output : outputs) {
    if (output.empty()) return false;
    if (output == "systemd/journal") {
      return fail(
          Code::kInvalidArgument,
          "--log-outputs: \"systemd/journal\" is not supported yet: use stderr, which systemd puts into the journal");
    }
    has_default = has_default || output == "default";
    if (output == "default") output = "stderr";
  }
  if (has_default && outputs.size() > 1) return false;  // as etcd
  draft.options.log.outputs = comma_separated(outputs);
  return true;
}

struct Gate {
  std::string_view name;
  std::string_view why;                            // it has no effect
  std::optional<bool> Options::*option = nullptr;  // set by the gates that have an effect
};
constexpr Gate kGates[] = {
    {"AllAlpha", "set CompactHashCheck and InitialCorruptCheck by name; no other gate applies to Conclave"},
    {"AllBeta", "set CompactHashCheck and InitialCorruptCheck by name; no other gate applies to Conclave"},
    {"CompactHashCheck", "", &Options::compact_hash_check_enabled},
    {"FastLeaseKeepAlive", "keepalives always use the fast path"},
    {"InitialCorruptCheck", "", &Options::initial_corrupt_check},
    {"LeaseCheckpoint", "remaining lease TTLs always persist across restarts"},
    {"LeaseCheckpointPersist", "remaining lease TTLs always persist across restarts"},
    {"PriorityRequest", "requests are not prioritized"},
    {"SetMemberLocalAddr", "the operating system selects the source address of peer connections"},
    {"StopGRPCServiceOnDefrag", "a member keeps serving requests during defragmentation"},
    {"TxnModeWriteWithSharedBuffer", "it tunes etcd's storage engine"},
};

Result<bool> store_feature_gates(Draft& draft, std::string_view value) {
  while (!value.empty()) {
    const std::string_view pair = value.substr(0, value.find(','));
    value.remove_prefix(std::min(value.size(), pair.size() + 1));
    const size_t equals = pair.find('=');
    if (equals == std::string_view::npos) return false;
    const std::string_view name = pair.substr(0, equals);
    const auto on = parse_switch(pair.substr(equals + 1));
    const auto* gate =
        std::find_if(std::begin(kGates), std::end(kGates), [&](const Gate& g) { return g.name == name; });
    if (!on || gate == std::end(kGates)) return false;
    if (gate->option != nullptr) {
      draft.options.*gate->option = on;
      continue;
    }
    draft.warnings.push_back("--feature-gates " + std::string(pair) + " has no effect: " + std::string(gate->why));
  }
  return true;
}

std::vector<Flag> make_flags_supported() {
  constexpr uint64_t kInt32Max = std::numeric_limits<int32_t>::max();
  constexpr uint64_t kInt64Max = std::numeric_limits<int64_t>::max();
  return {
      works(kMember, "config-file", Kind::kText, "",
            "YAML configuration file. It replaces all other flags and environment variables.", "a file path",
            [](Draft& draft, std::string_view path) -> Result<bool> {
              if (!path.empty()) TRY(apply_config_file(std::string(path), draft));
              return true;
            }),
      works(kMember, "name", Kind::kText, "default", "Name of this member, as in --initial-cluster.",
            "a non-empty string", store_text(&Options::name, false)),
      works(kMember, "data-dir", Kind::kText, "<name>.etcd", "Data directory; created if it does not exist.",
            "a directory path", store_text(&Options::data_dir, false)),
      works(kMember, "wal-dir", Kind::kText, "",
            "Directory of the write-ahead log, e.g. on a dedicated disk (empty: wal in the data directory).",
            "a directory path", store_text(&Options::wal_dir, true)),
      works(kMember, "listen-client-urls", Kind::kText, "http://localhost:2379",
            "URLs to listen on for client traffic.", kLegalUrls,
            store_urls(&Options::listen_client_urls, &Draft::listen_client_urls_given)),
      works(kMember, "advertise-client-urls", Kind::kText, "http://localhost:2379",
            "Client URLs to advertise; required with --listen-client-urls.", kLegalUrls,
            store_urls(&Options::advertise_client_urls, &Draft::advertise_client_urls_given)),
      works(kMember, "listen-client-http-urls", Kind::kText, "",
            "URLs to listen on for HTTP/1.1 and JSON; --listen-client-urls then serves only gRPC.", kLegalUrls,
            store_urls(&Options::listen_client_http_urls)),
      works(kMember, "listen-metrics-urls", Kind::kText, "",
            "Additional URLs that serve only /metrics and the health checks.", kLegalUrls,
            store_urls(&Options::listen_metrics_urls)),
      works(kMember, "listen-peer-urls", Kind::kText, "http://localhost:2380", "URLs to listen on for peer traffic.",
            kLegalUrls, store_urls(&Options::listen_peer_urls)),

      works(kClustering, "initial-advertise-peer-urls", Kind::kText, "http://localhost:2380",
            "Peer URLs to advertise to the other members.", kLegalUrls,
            store_urls(&Options::initial_advertise_peer_urls)),
      works(kClustering, "initial-cluster", Kind::kText, "<name>=<initial-advertise-peer-urls>",
            "Members of the cluster to bootstrap or join, as comma-separated name=URL pairs.",
            "name=URL, comma separated",
            [](Draft& draft, std::string_view value) -> Result<bool> {
              draft.initial_cluster = value;
              return true;
            }),
      works(kClustering, "initial-cluster-state", Kind::kText, "new",
            "Bootstrap a cluster (new) or join a running one (existing).", "new or existing", store_cluster_state),
      works(kClustering, "initial-cluster-token", Kind::kText, "etcd-cluster",
            "Token that distinguishes clusters with the same member names and URLs.", "any text",
            store_text(&Options::initial_cluster_token, true)),
      works(kClustering, "force-new-cluster", Kind::kSwitch, "false",
            "Create a one-member cluster from this member's data, to recover from permanent quorum loss.",
            "true or false", store_switch(&Options::force_new_cluster)),
      works(kClustering, "accept-moved-data-dir", Kind::kSwitch, "false",
            "Start although both the cluster token and the peer host have changed. Never use it for a copy.",
            "true or false", store_switch(&Options::accept_moved_data_dir)),
      works(kClustering, "strict-reconfig-check", Kind::kSwitch, "true",
            "Reject membership changes that could cause quorum loss.", "true or false",
            store_switch(&Options::strict_reconfig_check)),
      works(kClustering, "max-learners", Kind::kNumber, "1",
            "Maximum number of learners in the cluster. Use the same value on all members.",
            "a whole number from 0 to 2147483647", store_number(&Options::max_learners, 0, kInt32Max)),
      works(kClustering, "heartbeat-interval", Kind::kNumber, "100", "Milliseconds between heartbeats.",
            "whole milliseconds from 1 to 10000", store_milliseconds(&Options::heartbeat_interval, 10'000)),
      works(kClustering, "election-timeout", Kind::kNumber, "1000",
            "Milliseconds without a leader before an election; at least five heartbeats.",
            "whole milliseconds from 1 to 50000", store_milliseconds(&Options::election_timeout, 50'000)),
      works(kClustering, "snapshot-count", Kind::kNumber, "10000",
            "Number of log entries retained on disk behind the last checkpoint, up to about 16 MiB (0: the default).",
            "a whole number from 0", store_snapshot_count),
      works(kClustering, "feature-gates", Kind::kText, "",
            "etcd's experimental features, each NAME=true or NAME=false.",
            "comma separated NAME=true or NAME=false with a name that etcd 3.7 knows", store_feature_gates),

      works(kLimits, "quota-backend-bytes", Kind::kNumber, "0",
            "Database size in bytes at which writes are rejected (0: 2 GiB; negative: no quota).",
            "a whole number of bytes", store_quota),
      works(kLimits, "max-request-bytes", Kind::kNumber, "1572864",
            "Maximum size of a client request in bytes. Writes are capped at 16 MiB.",
            "whole bytes from 1 to 536870912", store_number(&Options::max_request_bytes, 1, kRequestBytesMax)),
      works(kLimits, "max-response-bytes", Kind::kNumber, "33554432",
            "Maximum size in bytes of the response to a transaction, a write, or a range sorted by value.",
            "whole bytes from 1048576 to 1073741824", store_number(&Options::max_response_bytes, 1 << 20, 1 << 30)),
      works(kLimits, "max-txn-ops", Kind::kNumber, "128", "Maximum number of operations in a transaction.",
            "a whole number from 0 to 2147483647", store_number(&Options::max_txn_ops, 0, kInt32Max)),

      works(kLimits, "max-concurrent-streams", Kind::kNumber, "16384",
            "Maximum concurrent streams per gRPC connection (etcd's default, 4294967295, selects 16384).",
            "a whole number from 1 to 4294967295", store_concurrent_streams),

      works(kHistory, "auto-compaction-mode", Kind::kText, "periodic",
            "Keep history by time (periodic) or by number of revisions (revision).", "periodic or revision",
            [](Draft& draft, std::string_view value) -> Result<bool> {
              draft.auto_compaction_mode = value;
              return value == "periodic" || value == "revision";
            }),
      works(kHistory, "auto-compaction-retention", Kind::kText, "0",
            "How much history to keep: hours or a duration (5m), or revisions. 0: all.",
            "0, whole hours (5), a duration (5m, 1h30m), or with --auto-compaction-mode=revision a number of revisions",
            [](Draft& draft, std::string_view value) -> Result<bool> {
              draft.auto_compaction_retention = value;
              return true;  // what is legal depends on the mode: checks.cc
            }),
      works(kHistory, "auto-compaction-before-quota", Kind::kSwitch, "true",
            "Compact the oldest history when the database nears its quota, whatever the retention.", "",
            store_switch(&Options::auto_compaction_before_quota)),
      works(kHistory, "watch-progress-notify-interval", Kind::kDuration, "10m0s",
            "Interval between progress notifications for idle watches that request them.", "a duration from 100ms",
            store_progress_interval),

      works(kLogging, "log-level", Kind::kText, "info", "Minimum log level: debug, info, warn, error, panic or fatal.",
            "debug, info, warn, error, panic or fatal", store_log_level),
      works(kLogging, "log-outputs", Kind::kText, "default",
            "Log destinations: default (stderr), or a comma-separated list of stdout, stderr and file paths.",
            "default alone, or a comma separated list of stdout, stderr and paths of files", store_log_outputs),
      works(kLogging, "log-format", Kind::kText, "json", "Log format: json (one object per line) or console (text).",
            "json or console", store_log_format),

      works(kOurs, "cache-bytes", Kind::kNumber, "67108864", "Total memory for caches in bytes.",
            "whole bytes from 1048576", store_number(&Options::cache_bytes, kCacheBytesMin, kInt64Max)),
      works(kOurs, "io-threads", Kind::kNumber, "half of the processors",
            "Threads that serve connections. The default respects the cgroup CPU quota.", "a whole number from 1 to 64",
            store_number(&Options::io_threads, 1, kIoThreadsMax)),
  };
}

}  // namespace

const std::vector<Flag>& supported_flags() {
  static const std::vector<Flag> flags = [] {
    std::vector<Flag> all = make_flags_supported();
    const std::vector<Flag> security = security_flags();
    const auto limits = std::find_if(all.begin(), all.end(), [](const Flag& flag) { return flag.group == kLimits; });
    all.insert(limits, security.begin(), security.end());
    const std::vector<Flag> operations = operations_flags();
    all.insert(std::ranges::find(all, kLogging, &Flag::group), operations.begin(), operations.end());
    return all;
  }();
  return flags;
}

}  // namespace config
