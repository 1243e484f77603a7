// Flags for backups, corruption checks, monitoring and client connections, in the order of --help.
#include <algorithm>
#include <limits>

#include "config/duration.h"
#include "config/flag_table.h"

namespace config {

namespace {

constexpr std::string_view kConnections = "Connections";
constexpr std::string_view kBackups = "Backups";
constexpr std::string_view kCorruptionChecks = "Corruption checks";
constexpr std::string_view kMonitoring = "Monitoring";

// A negative duration means the same as zero, as in etcd.
std::chrono::nanoseconds non_negative_duration(std::string_view value) {
  return std::max(parse_duration(value).value_or(std::chrono::nanoseconds(0)), std::chrono::nanoseconds(0));
}

template <class Field>
Store store_duration(Field Options::*member) {
  return [=](Draft& draft, std::string_view value) -> Result<bool> {
    draft.options.*member = non_negative_duration(value);
    return true;
  };
}

template <class Field>
Store store_duration_or_default(Field Options::*member) {
  return [=](Draft& draft, std::string_view value) -> Result<bool> {
    const auto duration = non_negative_duration(value);
    draft.options.*member = duration.count() > 0 ? Field(duration) : Options{}.*member;
    return true;
  };
}

Store store_optional_switch(std::optional<bool> Options::*member) {
  return [=](Draft& draft, std::string_view value) -> Result<bool> {
    draft.options.*member = parse_switch(value);
    return true;
  };
}

Result<bool> store_backup_interval(Draft& draft, std::string_view value) {
  draft.options.backup_interval = non_negative_duration(value);
  draft.needs_backup_dir = "--backup-interval";
  return draft.options.backup_interval >= std::chrono::seconds(1);
}

Result<bool> store_backup_keep(Draft& draft, std::string_view value) {
  draft.needs_backup_dir = "--backup-keep";
  return store_number(&Options::backup_keep, 1, std::numeric_limits<int32_t>::max())(draft, value);
}

Result<bool> store_metrics_level(Draft& draft, std::string_view value) {
  draft.options.extensive_metrics = value == "extensive";
  return value == "basic" || value == "extensive";
}

}  // namespace

std::vector<Flag> operations_flags() {
  return {
      works(kConnections, "grpc-keepalive-min-time", Kind::kDuration, "0s",
            "Disconnect gRPC clients that keep sending pings at shorter intervals (0: no limit).", "",
            store_duration(&Options::grpc_keepalive_min_time)),
      works(kConnections, "grpc-keepalive-interval", Kind::kDuration, "2h0m0s",
            "Ping a gRPC client that has sent nothing for this long (0: never).", "",
            store_duration(&Options::grpc_keepalive_interval)),
      works(kConnections, "grpc-keepalive-timeout", Kind::kDuration, "20s",
            "Close the connection if the client sends nothing for this long after a ping (0: no pings).", "",
            store_duration(&Options::grpc_keepalive_timeout)),
      works(kConnections, "socket-reuse-port", Kind::kSwitch, "false",
            "Set SO_REUSEPORT on TCP listeners, so that other processes can bind the same ports.", "",
            store_switch(&Options::socket_reuse_port)),
      works(kConnections, "socket-reuse-address", Kind::kSwitch, "false",
            "Set SO_REUSEADDR on TCP listeners. As in etcd on Linux, it is also set without this flag.", "",
            [](Draft&, std::string_view) -> Result<bool> { return true; }),

      works(kBackups, "backup-dir", Kind::kText, "", "Directory for scheduled, verified snapshots (empty: no backups).",
            "a directory path", store_text(&Options::backup_dir, true)),
      works(kBackups, "backup-interval", Kind::kDuration, "1h0m0s", "Time between backups.",
            "a duration with a unit, from 1s, such as 30m or 6h", store_backup_interval),
      works(kBackups, "backup-keep", Kind::kNumber, "24", "Number of this member's backups to keep.",
            "a whole number from 1 to 2147483647", store_backup_keep),

      works(kCorruptionChecks, "initial-corrupt-check", Kind::kSwitch, "",
            "Compare all rows with the other members at startup: before serving clients (true), never (false), or in "
            "the background (unset).",
            "", store_optional_switch(&Options::initial_corrupt_check)),
      works(kCorruptionChecks, "corrupt-check-time", Kind::kDuration, "0s",
            "Interval between comparisons of all rows (0: none). Incremental hashes are always compared.", "",
            store_duration(&Options::corrupt_check_time)),
      works(kCorruptionChecks, "compact-hash-check-enabled", Kind::kSwitch, "false",
            "Compare all rows with the other members after a compaction.", "",
            store_optional_switch(&Options::compact_hash_check_enabled)),
      works(kCorruptionChecks, "compact-hash-check-time", Kind::kDuration, "1m0s",
            "Minimum interval between comparisons after compactions (0: the default).", "",
            store_duration_or_default(&Options::compact_hash_check_time)),

      works(kMonitoring, "metrics", Kind::kText, "basic",
            "Level of detail of /metrics: basic, or extensive, which adds gRPC latency histograms.",
            "basic or extensive", store_metrics_level),
      works(kMonitoring, "warning-apply-duration", Kind::kDuration, "100ms",
            "Log a warning when applying a batch of entries takes longer than this (0: the default).", "",
            store_duration_or_default(&Options::warning_apply_duration)),
      works(kMonitoring, "warning-unary-request-duration", Kind::kDuration, "300ms",
            "Log a warning when a unary request takes longer than this (0: the default).", "",
            store_duration_or_default(&Options::warning_unary_request_duration)),
  };
}

}  // namespace config
