// Routes keepalives and time-to-live requests: a leader serves them, a follower forwards them, and without a leader
// they wait. Raft loop only.
#pragma once

#include <vector>

#include "base/world.h"
#include "member/consensus/forward.h"
#include "member/consensus/lease_keeper.h"
#include "member/consensus/pending_revocations.h"
#include "member/consensus/read_indexes.h"

namespace member {

class LeaseRequests {
 public:
  struct Parts {
    Clock& clock;
    const raft::Node& node;
    LeaseKeeper& keeper;
    ReadIndexes& reads;
    Forward& forward;
    bool has_network = false;
    Time timeout{};
  };
  explicit LeaseRequests(Parts parts) : parts_(parts) {}

  void add(LeaseAsk ask, Time now);
  void add_forwarded(const Forward::Asked::Lease& lease, Time now);
  // Serves all pending requests. With `confirm`, a leader first obtains a read index.
  void serve(Time now, bool confirm);
  bool has_pending() const { return !pending_.empty(); }

  // These act on the requests that wait for a leader.
  void leader_found();
  void expire(Time now);
  void refuse(const Error& error);

 private:
  void confirm_and_serve(std::vector<LeaseAsk> asks, Time now);
  void serve_unaffected(std::vector<LeaseAsk>& asks, uint64_t index, uint64_t applied_index);
  void serve_here(const LeaseAsk& ask, Time now);
  void wait_for_leader(const LeaseAsk& ask);
  LeaseAsk with_retry(const LeaseAsk& ask);
  LeaseAsk with_catching_up(LeaseAsk ask);

  const Parts parts_;
  std::vector<LeaseAsk> pending_;
  size_t confirming_ = 0;  // requests that wait for the leadership to be confirmed
  std::vector<LeaseAsk> without_leader_;
  PendingRevocations revocations_;
};

}  // namespace member
