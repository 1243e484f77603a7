// The connection to a cluster: a cheap copy, safe to use from all threads.
//
// The client leaves a member that crashes, is silent for 1.3 s or is much slower than another. It repeats reads and
// writes until their deadline, and the cluster applies each write once. A cluster without exactly-once writes, such as
// etcd, gets a write only once, and a lost response gives kMayHaveHappened. Repeats of requests that reached a live
// member are at most a tenth of the calls of a minute plus ten; beyond that, a call fails early.
//
// Descriptors close on exec. A forked child can open a Client of its own; with the cpprestsdk transport, only if its
// parent has made no call yet.
// What its parent opened gives kFailedPrecondition there, holds nothing, shows empty views (a ConfigReloader keeps its
// set), and may be destroyed: what the parent has lives on.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/call.h"
#include "conclave/call_report.h"
#include "conclave/kv.h"
#include "conclave/result.h"
#include "conclave/txn.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

enum class LogLevel : std::uint8_t { kInfo, kWarning, kError };

struct LogLine {
  LogLevel level = LogLevel::kInfo;
  std::string text = {};
};

enum class ConnectionState : std::uint8_t {
  kConnecting,  // no member has responded lately, or none has a leader
  kConnected,
  kClosed,
  kDegraded,          // calls are answered, but a member failed and has not recovered yet
  kServingFromCache,  // no member answers; views (Discovery, ConfigReloader) give their copy from disk
};
std::string_view to_string(ConnectionState state) noexcept;  // "serving from cache"

// For https endpoints; all members alike. The files are PEM. They are read by open() and looked at again every 2 s: new
// connections use what they hold then, unless it makes no sense.
struct TlsOptions {
  std::string ca_file = {};      // whose signature a member's certificate needs; empty: the system's authorities
  std::string cert_file = {};    // our own certificate, for members that ask for one (mTLS) ...
  std::string key_file = {};     // ... and its key, without a password
  std::string server_name = {};  // the name in the members' certificates, if it is not the endpoint's host
  friend bool operator==(const TlsOptions&, const TlsOptions&) = default;
};

struct ClientOptions {
  // At least one: "http://host:2379", or all "https://...". "host:2379" uses https if a TLS option is set or another
  // endpoint uses https, and http otherwise. An item may be a list separated by commas or white space.
  std::vector<std::string> endpoints = {};
  std::string key_prefix = {};  // put before every key and name; taken off again in answers
  std::chrono::milliseconds call_timeout = std::chrono::seconds(5);
  int callback_threads = 2;                           // 1 to 64
  std::function<void(const LogLine&)> log = nullptr;  // called on a callback thread, one line at a time

  TlsOptions tls = {};
  // For clusters with authentication: logged in by the first call, and again when a member refuses the token.
  std::string user = {};
  std::string password = {};       // or, better:
  std::string password_file = {};  // read at each login; a line break at its end does not count

  // Told of each finished call, in the thread that made it, just before it returns. Of what the SDK does by itself
  // (keepalives, ...) on a callback thread. Calls made inside it are not reported.
  std::function<void(const CallReport&)> on_call = nullptr;
  // On a callback thread, when state() has changed; a short change may go unnoticed. With it the members are asked at
  // once, without it by the first call or state().
  std::function<void(ConnectionState, const std::string& why)> on_state = nullptr;

  // Reads the cluster's member list every 30 s, and also uses the advertised client URLs that respond. Leave it off if
  // all requests must go through a proxy.
  bool follow_members = false;

  // Without `log`, warnings and errors go to stderr, rate-limited. This turns that off.
  bool quiet = false;

  // Reads CONCLAVE_ENDPOINTS (comma-separated; http://127.0.0.1:2379 if unset), CONCLAVE_KEY_PREFIX, CONCLAVE_CA_FILE,
  // CONCLAVE_SDK_CERT_FILE, CONCLAVE_SDK_KEY_FILE, CONCLAVE_USER, CONCLAVE_PASSWORD_FILE, CONCLAVE_FOLLOW_MEMBERS and
  // CONCLAVE_SDK_QUIET. kInvalidArgument if one of the last two is neither true nor false; open() validates the others.
  static Result<ClientOptions> from_environment();
};

// What one member says of itself.
struct ServerStatus {
  std::string endpoint = {};
  std::string version = {};
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  std::uint64_t leader_id = 0;  // zero: it knows none
  Revision revision{};
  std::int64_t database_bytes = 0;
};

// What the key holds now (nothing: it does not exist) to what it shall hold. An error ends the update as it is.
using UpdateFunction = std::function<Result<std::string>(const std::optional<KeyValue>& now)>;

class [[nodiscard]] Client {
 public:
  // Checks the options, reads their files and returns; members that do not answer are no error here. kInvalidArgument
  // names the option: no endpoint, a malformed one, http mixed with https, a file that cannot be used.
  // kResourceExhausted: the process has too few free descriptors or threads; a later call can succeed.
  static Result<Client> open(ClientOptions options);

  Result<std::optional<KeyValue>> get(std::string_view key, GetOptions options = {}) const;
  Result<RangeResult> range(RangeOptions options) const;
  Result<PutResult> put(std::string_view key, std::string_view value, PutOptions options = {}) const;
  Result<DeleteResult> del(std::string_view key, DeleteOptions options = {}) const;
  Result<TxnResult> commit(const Txn& txn, CallOptions call = {}) const;
  // Reads, lets `change` say the new value, and stores it if the key is still as it was read; if it is not, all of it
  // again, until the deadline (kDeadlineExceeded). `change` runs in the caller's thread, perhaps
  // several times, and what it throws passes through. `previous` is what the last call of it was given. After
  // kMayHaveHappened, the last value may have been stored.
  Result<PutResult> update(std::string_view key, const UpdateFunction& change, UpdateOptions options = {}) const;
  Result<Revision> compact(Revision revision, CompactOptions options = {}) const;  // gives the store's revision

  Result<ServerStatus> status(CallOptions call = {}) const;  // of the member in use
  ConnectionState state() const;                             // in memory
  // Returns the metrics of this client and its objects in Prometheus' text format, for a /metrics page. It sends no
  // request. docs/reference/sdk-metrics.md lists them.
  std::string metrics() const;

  // Ends everything made from this client (sessions are revoked, watches end), waits for that as long as `call` allows,
  // and tells. Afterwards every call gives kFailedPrecondition, "client is closed". Without it the last object made
  // from the client does the same when it is destroyed, within 200 ms. A Client of static storage needs it, before main
  // returns.
  Status close(CallOptions call = {});

 private:
  friend struct internal::Access;
  explicit Client(std::shared_ptr<internal::Handle> handle) : handle_(std::move(handle)) {}
  std::shared_ptr<internal::Handle> handle_;
};

}  // namespace v1
}  // namespace conclave
