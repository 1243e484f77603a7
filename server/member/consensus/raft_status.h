// A copy of the Raft state that any thread may read.
#pragma once

#include <cstdint>
#include <optional>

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
  uint64_t leases_expired = 0;     // while this member led
  uint64_t batches_submitted = 0;  // to the WAL stage
  uint64_t batches_synced = 0;
  uint64_t submitted_index = 0;      // the last that the apply stage was given, as an entry or in a snapshot
  uint64_t leader_commit_index = 0;  // see raft::Node
  uint64_t applied_term = 0;
  std::optional<uint64_t> peer_delay_ticks = {};
};

}  // namespace member
