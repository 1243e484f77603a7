#include "cmd/component_options.h"

#include <algorithm>
#include <limits>

#include "raft/wire.h"

namespace {

// A configured member may drop its --initial-* flags after the bootstrap. A start with nothing but --data-dir differs.
bool omits_bootstrap_flags(const config::Options& options) {
  const std::vector<std::string> default_urls = {"http://localhost:2380"};
  return texts(options.initial_advertise_peer_urls) == default_urls &&
         texts(options.listen_peer_urls) != default_urls && options.name != config::Options().name;
}

}  // namespace

std::vector<std::string> texts(const std::vector<config::Url>& urls) {
  std::vector<std::string> out;
  for (const config::Url& url : urls) out.push_back(url.text);
  return out;
}

http::ServerOptions server_options(const config::Options& from, size_t connections_max, http::BatchHooks hooks) {
  http::ServerOptions to;
  to.io_threads = from.io_threads;
  to.limits.connections_max = connections_max;
  to.limits.request_bytes_max = from.max_request_bytes;
  to.limits.http2_calls_max = from.max_concurrent_streams;
  // Some of the largest requests at a time, whatever their size.
  to.limits.requests_bytes_max = std::max(to.limits.requests_bytes_max, 4 * to.limits.body_bytes_max());
  to.keepalive = {.client_interval_min = from.grpc_keepalive_min_time,
                  .interval = from.grpc_keepalive_interval,
                  .timeout = from.grpc_keepalive_timeout};
  to.cors_origins = from.cors;
  to.reuse_port = from.socket_reuse_port;
  to.hooks = std::move(hooks);
  return to;
}

member::Options member_options(const config::Options& from) {
  member::Options to;
  to.name = from.name;
  to.data_dir = from.data_dir;
  to.wal_dir = from.wal_dir;
  to.peer_urls = texts(from.initial_advertise_peer_urls);
  to.client_urls = texts(from.advertise_client_urls);
  to.cluster_token = from.initial_cluster_token;
  for (const config::InitialMember& member : from.initial_cluster) {
    to.initial_cluster.push_back({member.name, texts(member.peer_urls)});
  }
  to.initial_cluster_legal = from.initial_cluster_legal;
  to.join_existing = from.existing;
  to.force_new_cluster = from.force_new_cluster;
  to.accept_moved_data_dir = from.accept_moved_data_dir;
  to.bootstrap_flags_omitted = omits_bootstrap_flags(from);
  to.strict_reconfig_check = from.strict_reconfig_check;
  to.max_learners = from.max_learners;
  to.heartbeat_interval = from.heartbeat_interval;
  to.election_timeout = from.election_timeout;
  to.snapshot_count = from.snapshot_count;
  to.quota_bytes = from.quota_backend_bytes < 0 ? std::numeric_limits<int64_t>::max() : from.quota_backend_bytes;
  to.cache_bytes = from.cache_bytes;
  // A transaction must be able to return a few values of the largest size that can be written.
  to.response_bytes_max =
      std::max(from.max_response_bytes, 3 * std::min<int64_t>(from.max_request_bytes, raft::kWireEntryBytesMax));
  to.index_load_threads = 3;  // more would only wait for the thread that builds the index
  to.auth_token_ttl = from.auth_token_ttl;
  to.auto_compaction = {static_cast<member::AutoCompaction::Mode>(from.auto_compaction.mode),
                        from.auto_compaction.period, from.auto_compaction.revisions};
  to.compact_before_quota = from.auto_compaction_before_quota;
  if (from.initial_corrupt_check) {
    using AtStart = member::RowChecks::AtStart;
    to.row_checks.at_start = *from.initial_corrupt_check ? AtStart::kBeforeServing : AtStart::kOff;
  }
  to.row_checks.interval = from.corrupt_check_time.value_or(std::chrono::seconds(0));
  if (from.compact_hash_check_enabled.value_or(false)) {
    to.row_checks.compaction_interval = from.compact_hash_check_time.value_or(std::chrono::minutes(1));
  }
  to.slow_apply_from = from.warning_apply_duration;
  to.watch_progress_interval =
      std::chrono::duration_cast<std::chrono::milliseconds>(from.watch_progress_notify_interval);
  return to;
}
