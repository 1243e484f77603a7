// Proposals that nobody has taken because there was no leader: they wait for one, first come, first served, as long as
// their time lasts and their client waits. As etcd's, where raft blocks whoever proposes. Owned by the loop and on its
// thread.
#pragma once

#include <deque>
#include <vector>

#include "member/runtime/waiters.h"

namespace member {

class Parked {
 public:
  explicit Parked(Waiters& waiters) : waiters_(waiters) {}

  // Beyond kProposalsWaitingMax or kParkedBytesMax it is refused at once: "too many requests".
  void add(uint64_t request_id, Time now);
  // All that may still happen, to be proposed now.
  std::vector<Command> take(Time now);
  void drop_given_up(Time now);
  bool empty() const { return row_.empty(); }
  size_t size() const { return row_.size(); }

 private:
  struct One {
    uint64_t request_id = 0;
    size_t bytes = 0;
  };
  Waiters& waiters_;
  std::deque<One> row_;
  size_t bytes_ = 0;
};

}  // namespace member
