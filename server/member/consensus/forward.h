// Clients' requests that only the leader can serve, from the member that was asked to the leader and back. Owned by the
// loop and on its thread. A proposal that was sent is not sent again, unless the other member has refused it: whether a
// lost one happens is unknown, and its waiter fails at its deadline or after the leader has failed (waiters.h).
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "api/peer.pb.h"
#include "base/network.h"
#include "member/consensus/lease_keeper.h"
#include "member/runtime/stage.h"
#include "member/runtime/waiters.h"

namespace member {

inline constexpr uint32_t kPeerFrameVersion = 1;
inline constexpr size_t kForwardFrameBytes = 1 << 20;  // joined into one frame (one call may be larger)
inline constexpr size_t kLeaseCallsWaitingMax = 100'000;

class Forward {
 public:
  struct Parts {
    Network* network = nullptr;  // null: a cluster of one
    Waiters& waiters;
    Time answer_within{};
    // Random: answers to what this member asked before it was started anew must not fit what it asks now.
    uint64_t first_call = 1;
  };
  explicit Forward(Parts parts) : parts_(parts), next_call_(parts.first_call) {}

  // To the leader. What cannot be sent is untaken, and lease calls fail at once.
  void propose(uint64_t leader, const Command& command);
  void call_leader(uint64_t leader, LeaseAsk ask, Time now);
  // To whoever forwarded it. One of this member's own that is refused for want of a leader is untaken.
  void refuse(const Command& command, const Error& error);
  // This member's proposals since the last call that surely nobody has taken, as there was no leader.
  std::vector<uint64_t> take_untaken() { return std::exchange(untaken_, {}); }

  // What a frame from another member asks of this one.
  struct Asked {
    std::vector<Command> proposals;
    struct Lease {
      uint64_t from = 0;
      conclavepb::LeaseCall call;
    };
    std::vector<Lease> leases;
    std::optional<conclavepb::HashReport> hash_report;
  };
  // Answers in it are taken here. kInvalidArgument: not a frame of ours; it is dropped.
  Result<Asked> take(uint64_t from, const Bytes& frame);
  void answer(const Asked::Lease& asked, const Result<int64_t>& kept_alive);
  void answer(const Asked::Lease& asked, const Result<std::optional<Time>>& remaining);

  void flush();           // sends what was gathered
  void leader_changed();  // lease calls to the old one fail: nothing is known of them
  void expire(Time now);

 private:
  conclavepb::PeerCall& add_call(uint64_t to, size_t bytes);
  void send(uint64_t to);
  void take_answer(const conclavepb::LeaseAnswer& answer);
  void refused(uint64_t request_id, const Error& error);

  Parts parts_;
  struct Gathered {
    conclavepb::PeerFrame frame;
    size_t bytes = 0;
  };
  std::unordered_map<uint64_t, Gathered> gathered_;
  std::unordered_map<uint64_t, LeaseAsk> waiting_;
  std::vector<uint64_t> untaken_;
  uint64_t next_call_;
};

}  // namespace member
