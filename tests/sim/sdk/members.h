// The server's side of the SDK simulation. The SDK and the server use the same names for types and include paths, so
// this header is all that their translation units share, and it needs only the standard library.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/sdk/history.h"

namespace sim::sdk {

inline constexpr const char* kUser = "app";
inline constexpr const char* kPassword = "secret";

struct RequestHead {
  std::string path;
  std::string query = {};
  std::string token = {};
  bool needs_leader = false;
  bool wants_heartbeats = false;
  bool wants_duplex = false;
};

struct ResponsePart {
  enum class End : std::uint8_t { kNotYet, kComplete, kReset };
  int status = 0;  // set in the first part
  bool duplex = false;
  std::string bytes = {};
  End end = End::kNotYet;
};
// Runs inside a member's step, so it must not call Members.
using Respond = std::function<void(ResponsePart)>;

// One request at a member.
class MemberCall {
 public:
  virtual ~MemberCall() = default;
  virtual void receive(std::string_view body, bool last) = 0;
  virtual void hang_up() = 0;  // the client has closed the connection
};

// An operator's put, or a deletion if there is no value.
struct Edit {
  std::string key;
  std::optional<std::string> value = std::nullopt;
  std::int64_t lease = 0;
};

class Members {
 public:
  struct Options {
    std::uint64_t seed = 1;
    std::size_t size = 1;
    bool etcd_features = false;   // no exactly-once writes, batch route, duplex streams or heartbeats
    bool authentication = false;  // kUser may read and write all keys
  };
  enum class Reach : std::uint8_t { kListening, kRefusing, kSilent };
  enum class Permission : std::uint8_t { kNone, kRead, kReadWrite };
  enum class Defect : std::uint8_t { kSlowDisk, kHungLog, kHungStore, kHungRaft, kCannotSend, kCannotReceive };

  // Returns a cluster that has a leader.
  static std::unique_ptr<Members> start(const Options& options);
  virtual ~Members() = default;

  virtual Time now() = 0;
  virtual void spend(Time time) = 0;  // advances the clock
  // Runs one step that is due. If there is none, advances the clock, at most until `wake_at`.
  virtual void step(Time wake_at) = 0;

  virtual Reach reach(std::size_t member) const = 0;
  virtual std::uint64_t process(std::size_t member) const = 0;  // changes with each start; zero while it is down
  // The member must be up and not frozen. It owns the call until the response ends.
  virtual std::weak_ptr<MemberCall> accept(std::size_t member, RequestHead head, Respond respond) = 0;

  // Faults. A member has at most one at a time, and recover() ends it.
  virtual void freeze(std::size_t member) = 0;
  virtual void kill(std::size_t member) = 0;       // its connections are reset
  virtual void power_off(std::size_t member) = 0;  // its connections fall silent
  virtual void isolate(std::size_t member) = 0;    // from the other members only
  // It stays in the Raft group and responds to status requests. Like etcd, it does not declare itself stalled.
  virtual void stop_applying(std::size_t member) = 0;
  virtual void recover(std::size_t member) = 0;
  // A fault that lasts until the member restarts, while it still responds to clients. A slow disk takes 200 ms to sync.
  virtual void impair(std::size_t member, Defect defect) = 0;

  // An operator's requests. Each is sent once, without waiting, and has no effect if there is no leader.
  virtual void write(const std::vector<Edit>& edits) = 0;
  virtual void revoke(std::int64_t lease) = 0;
  virtual void compact(std::int64_t revision) = 0;
  virtual void permit(Permission permission) = 0;
  virtual void permit_all_but(const std::string& prefix) = 0;  // until the next permit()
  virtual void evict_clients() = 0;                            // ends all client identities

  // Proposes an entry without effect through the member. `applied` runs once that member has applied it, or never, and
  // must not call Members. It does not run if the leader cannot renew `lease`, because it has yet to apply its grant or
  // the first entry of its own term.
  virtual void probe(std::size_t member, std::int64_t lease, std::function<void()> applied) = 0;

  virtual void back_up() = 0;
  // Restarts all members from the backup, with a new cluster ID or the old one, and ends all client identities. No
  // member may have a fault.
  virtual void restore(bool new_cluster_id) = 0;

  virtual const std::deque<History>& histories() const = 0;       // the current one last
  virtual bool converged(std::optional<std::size_t> except) = 0;  // all others are up and have applied equal logs
  // These describe the cluster's state, and return nothing if there is no leader.
  virtual std::optional<std::size_t> leases() = 0;
  virtual std::optional<Permission> permission() = 0;  // kNone unless it is one range of all keys
  virtual std::optional<std::size_t> leader() = 0;

  virtual std::uint64_t trace() const = 0;  // a hash of all steps
  virtual std::string failure() const = 0;  // empty unless a member could not start

  // Runs for each new revision, before any client can learn of it.
  std::function<void(const Commit&)> on_commit = [](const Commit&) {};
};

}  // namespace sim::sdk
