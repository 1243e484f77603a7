// Manages a cluster's members and alarms, and lists its leases, on Conclave or etcd.
//
//   const ClusterAdmin admin(client);
//   auto added = admin.add_member({"http://10.0.0.4:2380"}, {.learner = true});
//   // Start the new member, and wait until it has caught up.
//   admin.promote_member(added->member.id);
//
// A change is sent at most once: after kMayHaveHappened, read the state before repeating it. Once authentication is
// enabled, changes need the role "root". Calls that concern a single member are in maintenance.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/result.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

struct ClusterMember {
  std::uint64_t id = 0;
  std::string name = {};  // empty until the member has started
  std::vector<std::string> peer_urls = {};
  std::vector<std::string> client_urls = {};  // empty until the member has started
  bool learner = false;
  friend bool operator==(const ClusterMember&, const ClusterMember&) = default;
};

struct MemberListOptions {
  bool serializable = false;  // works without a quorum, but may be stale; etcd 3.4 always reads this way
  CallOptions call = {};
};

struct AddMemberOptions {
  bool learner = false;  // a learner does not count toward the quorum until it is promoted
  CallOptions call = {};
};

struct AddedMember {
  ClusterMember member = {};
  std::vector<ClusterMember> members = {};  // includes `member`
};

enum class AlarmType : std::uint8_t { kNoSpace = 1, kCorrupt = 2 };
std::string_view to_string(AlarmType type) noexcept;  // "NOSPACE", "CORRUPT"

struct Alarm {
  std::uint64_t member_id = 0;
  AlarmType type = AlarmType::kNoSpace;
  friend bool operator==(const Alarm&, const Alarm&) = default;
};

// Thread-safe and cheap to copy.
class ClusterAdmin {
 public:
  explicit ClusterAdmin(const Client& client) : client_(client) {}

  Result<std::vector<ClusterMember>> members(const MemberListOptions& options = {}) const;

  // These return the members after the change. kFailedPrecondition means that the change
  // would endanger the quorum, that a peer URL is in use, or that the learner has not caught up.
  Result<AddedMember> add_member(const std::vector<std::string>& peer_urls, const AddMemberOptions& options = {}) const;
  Result<std::vector<ClusterMember>> remove_member(std::uint64_t id, const CallOptions& call = {}) const;
  Result<std::vector<ClusterMember>> update_member(std::uint64_t id, const std::vector<std::string>& peer_urls,
                                                   const CallOptions& call = {}) const;
  Result<std::vector<ClusterMember>> promote_member(std::uint64_t id, const CallOptions& call = {}) const;

  Result<std::vector<Alarm>> alarms(const CallOptions& call = {}) const;
  Result<bool> disarm(const Alarm& alarm, const CallOptions& call = {}) const;  // false if it was not active

  // All leases of the cluster, whatever the client's key_prefix.
  Result<std::vector<LeaseId>> leases(const CallOptions& call = {}) const;

 private:
  Client client_;
};

}  // namespace v1
}  // namespace conclave
