// Inspects and maintains one member of a Conclave or etcd cluster. Calls never fail over to another member.
//
//   auto member = Maintenance::open(options, "https://10.0.0.2:2379").or_throw();
//   auto status = member.status().or_throw();
//   if (status.database_bytes > 2 * status.database_bytes_in_use) member.defragment({.timeout = 10min});
//
// A change is sent at most once. Once authentication is enabled, most calls need the role "root".
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/result.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

struct DowngradeStatus {
  bool enabled = false;
  std::string target_version = {};
};

// Fields that an older etcd does not report are empty or zero.
struct MemberStatus {
  ResponseHeader header = {};
  std::string version = {};  // of etcd, or of the etcd API that Conclave implements
  std::string storage_version = {};
  std::uint64_t leader_id = 0;  // zero: the member knows no leader
  bool learner = false;
  std::uint64_t raft_term = 0;
  std::uint64_t raft_index = 0;  // committed
  std::uint64_t raft_applied_index = 0;
  std::int64_t database_bytes = 0;
  std::int64_t database_bytes_in_use = 0;
  std::int64_t quota_bytes = 0;
  std::vector<std::string> errors = {};  // active alarms, and a missing leader
  std::optional<DowngradeStatus> downgrade = std::nullopt;

  bool is_leader() const { return leader_id != 0 && leader_id == header.member_id; }
};

// Two members' hashes are comparable if both revisions are equal.
struct KeyValueHash {
  ResponseHeader header = {};
  std::uint32_t hash = 0;
  Revision revision{};          // zero from etcd before 3.6
  Revision compact_revision{};  // -1 if nothing was compacted
};

// Receives the next bytes of the file, and the file's expected size. An error aborts the download and is returned.
using SnapshotSink = std::function<Status(std::string_view bytes, std::uint64_t total_bytes)>;

struct SnapshotOptions {
  std::chrono::milliseconds stall_timeout = std::chrono::minutes(5);  // for the first and each further piece of data
  CallOptions call = {};                                              // without a timeout, the total is unlimited
};

struct SnapshotInfo {
  std::uint64_t bytes = 0;
  std::string version = {};  // of the storage format; empty from etcd before 3.6
};

// A sign that a client may be at fault. On each member, at most one client has a warning of each kind.
struct ClientWarning {
  std::string kind = {};  // "connections", "streams", "keepalive streams", "watches", "calls" or "quota"
  std::string text = {};  // such as "holds 60000 of the member's 65536 streams"
  std::string key = {};   // an example, if the load concerns keys
};

// The load that one user at one address puts on a member.
struct ClientLoad {
  std::string user = {};  // empty without a login
  std::string address = {};
  std::int64_t connections = 0;
  std::int64_t streams = 0;
  std::int64_t watches = 0;
  std::int64_t calls_per_second = 0;  // both rates cover the last 5 to 10 s
  std::int64_t bytes_per_second = 0;
  std::int64_t written_bytes = 0;  // of its write requests in the last 30 to 60 minutes
  // Up to 128 bytes of a key from one of its calls, watches and writes, without regard to `key_prefix`.
  std::string call_key = {};
  std::string watch_key = {};
  std::string write_key = {};
  std::vector<ClientWarning> warnings = {};
};

struct HttpPage {
  int status = 0;
  std::string body = {};
};

// Thread-safe and cheap to copy.
class Maintenance {
 public:
  // Uses the TLS settings, user and timeout of `options`, with `endpoint` instead of its endpoints.
  static Result<Maintenance> open(ClientOptions options, std::string endpoint);

  const Client& client() const { return client_; }  // talks only to this member

  Result<MemberStatus> status(const CallOptions& call = {}) const;
  // Hashes the history up to `revision`. Zero is the current revision. kUnimplemented on etcd 3.4.
  Result<KeyValueHash> hash_kv(Revision revision = {}, const CallOptions& call = {}) const;
  // The member's 20 heaviest clients by each figure, in no particular order. Needs no quorum. kUnimplemented on etcd,
  // and on Conclave up to 0.4.0.
  Result<std::vector<ClientLoad>> heaviest_clients(const CallOptions& call = {}) const;
  // Returns free pages to the file system. A large database needs more than the default timeout.
  Status defragment(const CallOptions& call = {}) const;
  // Transfers leadership. kFailedPrecondition if this member is not the leader, or `target_id` is not a voting member.
  Status move_leader(std::uint64_t target_id, const CallOptions& call = {}) const;

  // Streams a snapshot file to `sink`, which runs on the calling thread and may block. Memory use is bounded. The bytes
  // are a valid file only if the call succeeds: a wrong SHA-256 trailer gives kDataLoss. Needs no quorum, except for a
  // password login.
  Result<SnapshotInfo> snapshot(const SnapshotSink& sink, const SnapshotOptions& options = {}) const;

  // Sends one GET request, such as "/version", "/health" or "/metrics", without logging in. Any HTTP status is a
  // result.
  Result<HttpPage> fetch(std::string_view path, const CallOptions& call = {}) const;

 private:
  explicit Maintenance(Client client) : client_(std::move(client)) {}
  Client client_;
};

}  // namespace v1
}  // namespace conclave
