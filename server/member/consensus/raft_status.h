// A copy of the Raft state that any thread may read.
#pragma once

#include <cstdint>

#include "raft/message.h"
#include "raft/ready.h"

namespace member {

struct RaftStatus {
  uint64_t leader = raft::kNobody;
  raft::Role role = raft::Role::kFollower;
  uint64_t term = 0;
  uint64_t commit_index = 0;
  uint64_t applied_index = 0;
  uint64_t last_index = 0;
  uint64_t leader_changes = 0;
  bool is_learner = false;
  uint64_t heartbeats_dropped = 0;
  uint64_t leases_expired = 0;  // while this member led
};

}  // namespace member
