// Everything the server can be told, typed and checked (parse.h makes it). Defaults are etcd's.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "config/url.h"

namespace config {

struct AutoCompaction {
  enum class Mode : uint8_t { kOff, kPeriodic, kRevision };
  Mode mode = Mode::kOff;
  std::chrono::nanoseconds period{0};  // kPeriodic: how much history to keep
  int64_t revisions = 0;               // kRevision: how many revisions to keep
  friend bool operator==(const AutoCompaction&, const AutoCompaction&) = default;
};

struct InitialMember {
  std::string name;
  std::vector<Url> peer_urls;  // sorted by text
  friend bool operator==(const InitialMember&, const InitialMember&) = default;
};

enum class TlsVersion : uint8_t { k1_2, k1_3 };

struct Options {
  std::string name = "default";
  std::string data_dir;  // "<name>.etcd" unless given
  std::string wal_dir;   // empty: inside data_dir

  std::vector<Url> listen_client_urls;       // http://localhost:2379
  std::vector<Url> advertise_client_urls;    // http://localhost:2379
  std::vector<Url> listen_client_http_urls;  // HTTP/1.1; the ones above are then for gRPC alone; none by default
  std::vector<Url> listen_metrics_urls;      // more ports for /metrics and /health; none by default
  // For https and unixs among the above; empty: not given.
  std::string cert_file;
  std::string key_file;
  std::string trusted_ca_file;  // clients need a certificate of one of these
  bool client_cert_auth = false;
  bool auto_tls = false;  // without a cert_file: one that signs itself, made in data_dir
  uint32_t self_signed_cert_years = 100;
  TlsVersion tls_min_version = TlsVersion::k1_2;
  TlsVersion tls_max_version = TlsVersion::k1_3;
  std::vector<std::string> cipher_suites;  // Go's names, validated by server/tls; empty: the default
  std::string client_crl_file;
  std::vector<std::string> client_cert_allowed_hostnames;

  // For https and unixs peer URLs.
  std::string peer_cert_file;
  std::string peer_key_file;
  std::string peer_client_cert_file;  // for outgoing connections; empty: peer_cert_file
  std::string peer_client_key_file;
  std::string peer_trusted_ca_file;
  std::string peer_crl_file;
  std::vector<std::string> peer_cert_allowed_cns;
  std::vector<std::string> peer_cert_allowed_hostnames;
  bool peer_client_cert_auth = false;
  bool peer_skip_client_san_verification = false;
  bool peer_auto_tls = false;

  bool require_auth = false;
  std::string auth_token = "simple";  // as given
  std::chrono::seconds auth_token_ttl{300};
  uint32_t bcrypt_cost = 10;
  std::vector<std::string> cors;            // "*": all origins
  std::vector<std::string> host_whitelist;  // empty: all host names
  std::string audit_log;                    // empty: off
  uint64_t audit_log_max_bytes = uint64_t{100} * 1024 * 1024;
  uint32_t audit_log_max_files = 10;  // rotated files kept

  std::vector<Url> listen_peer_urls;  // http://localhost:2380
  std::vector<Url> initial_advertise_peer_urls;
  // Of a new cluster, or of the one to join; by name, this member among them. Counts while the data folder is empty.
  std::vector<InitialMember> initial_cluster;
  Status initial_cluster_legal;  // or why it was not; the list then has this member alone
  bool existing = false;  // join a cluster that runs, instead of beginning one; counts while the data folder is empty
  std::string initial_cluster_token = "etcd-cluster";
  bool force_new_cluster = false;  // the members in the data folder are forgotten, all but this one
  bool accept_moved_data_dir = false;
  bool strict_reconfig_check = true;  // changes of the members that could cost the quorum are refused
  uint32_t max_learners = 1;

  std::chrono::milliseconds heartbeat_interval{100};
  std::chrono::milliseconds election_timeout{1000};
  uint64_t snapshot_count = 10'000;                               // applied entries between two snapshots of the log
  int64_t quota_backend_bytes = int64_t{2} * 1024 * 1024 * 1024;  // below zero: no limit
  uint32_t max_request_bytes = 1536 * 1024;
  int64_t max_response_bytes = int64_t{32} * 1024 * 1024;
  uint32_t max_txn_ops = 128;
  uint32_t max_concurrent_streams = 16'384;  // open calls of one HTTP/2 connection
  AutoCompaction auto_compaction;
  bool auto_compaction_before_quota = true;
  std::chrono::nanoseconds watch_progress_notify_interval = std::chrono::minutes(10);

  uint64_t cache_bytes = uint64_t{64} * 1024 * 1024;  // all caches together
  uint32_t io_threads = 1;

  std::chrono::nanoseconds grpc_keepalive_min_time{0};                       // 0: clients may ping at any rate
  std::chrono::nanoseconds grpc_keepalive_interval = std::chrono::hours(2);  // 0 here or below: no pings to clients
  std::chrono::nanoseconds grpc_keepalive_timeout = std::chrono::seconds(20);
  bool socket_reuse_port = false;

  std::string backup_dir;  // empty: no scheduled backups
  std::chrono::nanoseconds backup_interval = std::chrono::hours(1);
  uint32_t backup_keep = 24;

  // Empty: not given, either as a flag or as a feature gate.
  std::optional<bool> initial_corrupt_check;
  std::optional<std::chrono::nanoseconds> corrupt_check_time;  // may be 0
  std::optional<bool> compact_hash_check_enabled;
  std::optional<std::chrono::nanoseconds> compact_hash_check_time;  // positive

  bool extensive_metrics = false;
  std::chrono::nanoseconds warning_apply_duration = std::chrono::milliseconds(100);
  std::chrono::nanoseconds warning_unary_request_duration = std::chrono::milliseconds(300);

  LogOptions log;
};

}  // namespace config
