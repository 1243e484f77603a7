// What a member is told at its start. main.cc fills it from the flags; the simulator by hand.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "mvcc/read_budget.h"

namespace member {

struct AutoCompaction {
  enum class Mode { kOff, kPeriodic, kRevision } mode = Mode::kOff;
  std::chrono::nanoseconds period{};  // kPeriodic: keep this much history
  int64_t revisions = 0;              // kRevision: keep that many
};

// When all rows are hashed and compared. The incremental hash is always compared.
struct RowChecks {
  enum class AtStart : uint8_t { kOff, kBackground, kBeforeServing } at_start = AtStart::kBackground;
  std::chrono::nanoseconds interval{};             // 0: not periodically
  std::chrono::nanoseconds compaction_interval{};  // after a compaction, at most this often; 0: never
};

struct Options {
  std::string name = "default";
  std::string data_dir;
  std::string wal_dir;  // empty: <data_dir>/wal
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;  // advertised
  std::string cluster_token = "etcd-cluster";

  struct InitialMember {
    std::string name;
    std::vector<std::string> peer_urls;
  };
  std::vector<InitialMember> initial_cluster;  // of a folder that is new; empty: this member alone
  Status initial_cluster_legal;                // why a folder that is new cannot be used
  bool join_existing = false;                  // the others are asked who the cluster is
  bool force_new_cluster = false;              // this member, as the last survivor, goes on alone
  bool accept_moved_data_dir = false;          // overrides the check in data/origin.h
  bool bootstrap_flags_omitted = false;        // `peer_urls` is only a default, and does not say where the member runs
  bool strict_reconfig_check = true;
  uint32_t max_learners = 1;

  std::chrono::milliseconds heartbeat_interval{100};
  std::chrono::milliseconds election_timeout{1000};
  uint64_t snapshot_count = 10'000;    // entries kept in the log below the store's mark, for members that lag
  int64_t quota_bytes = 2LL << 30;     // of the database, without its free pages
  uint64_t cache_bytes = 64ULL << 20;  // all caches together
  int64_t response_bytes_max = mvcc::kResponseBytesDefault;
  AutoCompaction auto_compaction;
  bool compact_before_quota = true;
  std::chrono::nanoseconds slow_apply_from = std::chrono::milliseconds(100);
  RowChecks row_checks;
  int index_load_threads = 0;  // that read the store while the key index is built; the simulator allows none
  std::chrono::milliseconds watch_progress_interval{600'000};
  std::chrono::seconds auth_token_ttl{300};  // of simple tokens, since their last use

  // Not flags: the simulator makes them small, so that every rare path is a common one.
  uint64_t log_segment_bytes = 16ULL << 20;
  // Limits `snapshot_count`. Raft sends only entries that are in memory, and loads no more than this.
  uint64_t log_bytes_kept = 16ULL << 20;
  uint64_t log_memory_bytes = 256ULL << 20;         // of the entries that a leader keeps in memory for lagging members
  uint64_t store_wal_bytes_max = 64ULL << 20;       // hard limit of SQLite's -wal
  uint64_t checkpoint_from_bytes = 16ULL << 20;     // of the -wal: a pass beside the traffic
  uint64_t checkpoint_pause_below_bytes = 1 << 20;  // left to copy: some milliseconds in which apply stands still
  size_t watcher_buffer_bytes = 1 << 20;            // events held for one watcher that does not read
  std::optional<int64_t> client_table_bytes;        // replaces once::kTableBytesMax; members that differ diverge

  std::chrono::milliseconds request_timeout() const { return std::chrono::milliseconds(5000) + 2 * election_timeout; }
  // Work that does not advance for this long makes the member stalled.
  std::chrono::milliseconds stall_timeout() const { return std::chrono::milliseconds(2000) + election_timeout; }
  // etcd's: one and a half election timeouts, in whole seconds.
  int64_t lease_ttl_min_seconds() const { return (3 * election_timeout.count() / 2 + 999) / 1000; }
};

inline constexpr size_t kProposalsWaitingMax = 20'000;  // beyond: "etcdserver: too many requests"
// Of proposals that wait for a leader, who then gets them all at once, from each member.
inline constexpr size_t kParkedBytesMax = 16 << 20;
inline constexpr size_t kCallsWaitingMax = 100'000;  // keepalives and reads in the loop's inbox
// Frames of calls that other members forward, together; what is above is dropped. They are strangers' too: a member
// that this one has not heard of yet may speak.
inline constexpr size_t kForwardedBytesMax = 64 << 20;
inline constexpr size_t kForwardedBytesPerStep = 1 << 20;  // are read (one frame may be larger)
inline constexpr size_t kEntriesPerBatchMax = 2'000;       // in one store transaction
inline constexpr size_t kBytesPerBatchMax = 4 << 20;       // of its entries, and of what they stage and read
inline constexpr size_t kWalBytesPerSyncMax = 8 << 20;     // joined into one append
inline constexpr std::chrono::milliseconds kSpaceRetry{500};

inline constexpr const char* kErrorTooManyRequests = "etcdserver: too many requests";
inline constexpr const char* kErrorTooLarge = "etcdserver: request is too large";
inline constexpr const char* kErrorStopped = "etcdserver: server stopped";
inline constexpr const char* kErrorTimeout = "etcdserver: request timed out";
inline constexpr const char* kErrorLeaderFailed =
    "etcdserver: request timed out, possibly due to previous leader failure";
inline constexpr const char* kErrorDeadline = "context deadline exceeded";  // Go's own two, as etcd hands them on
inline constexpr const char* kErrorCancelled = "context canceled";
inline constexpr const char* kErrorNoLeader = "etcdserver: no leader";
inline constexpr const char* kErrorRemoved =
    "this member was removed from the cluster, by `member remove` or by --force-new-cluster on another member. Keep "
    "its data directory until the remaining cluster is healthy and has all data. To use the machine again, add it as a "
    "new member and start it with a new --data-dir";
inline constexpr const char* kErrorTransferTimeout = "etcdserver: request timed out, leader transfer took too long";
inline constexpr const char* kErrorDiverged =
    "etcdserver: this member's data differs from the majority's (CORRUPT alarm); use another member and replace this "
    "one";
inline constexpr const char* kErrorComparing =
    "etcdserver: this member is comparing its data with the other members' (--initial-corrupt-check)";
inline constexpr const char* kErrorDiskFullRejected =
    "etcdserver: no space left on this member's disk; the request was not applied";
inline constexpr const char* kErrorDiskFullInFlight =
    "etcdserver: no space left on this member's disk; the request may still be applied";

inline Error no_leader_error() { return {Code::kUnavailable, kErrorNoLeader, Cause::kNoLeader}; }

}  // namespace member
