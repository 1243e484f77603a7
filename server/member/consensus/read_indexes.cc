#include "member/consensus/read_indexes.h"

#include "member/runtime/options.h"

namespace member {

void ReadIndexes::begin(Time now, WithoutLeader without_leader, std::function<void(Status)> done, Confirmed confirmed) {
  const uint64_t context = next_context_++;
  reads_.emplace(context, Read{std::nullopt, now + timeout_, without_leader == WithoutLeader::kWait, std::move(done),
                               std::move(confirmed)});
  request_index(context);
}

// A read changes nothing, so it can be repeated with every new leader.
void ReadIndexes::request_index(uint64_t context) {
  const auto read = reads_.find(context);
  if (read == reads_.end()) return;  // it has timed out
  const Status requested = node_.read_index(context);
  if (requested) return;
  const bool waits = requested.error().code == Code::kUnavailable && read->second.waits;
  if (waits && without_leader_.size() < kCallsWaitingMax) return without_leader_.push_back(context);
  reads_.extract(read).mapped().done(requested);
}

void ReadIndexes::take(const raft::Ready& ready) {
  for (const raft::ReadState& read : ready.read_states) {
    if (const auto found = reads_.find(read.context); found != reads_.end()) found->second.index = read.index;
  }
  for (const uint64_t context : ready.reads_dropped) {
    const auto dropped = reads_.find(context);
    if (dropped == reads_.end()) continue;
    if (dropped->second.waits) {
      request_index(context);
    } else {
      reads_.extract(dropped).mapped().done(::fail(no_leader_error()));
    }
  }
}

void ReadIndexes::leader_found() {
  for (const uint64_t context : std::exchange(without_leader_, {})) request_index(context);
}

void ReadIndexes::finish(uint64_t applied_index) {
  for (auto it = reads_.begin(); it != reads_.end();) {
    const auto read = it++;
    const std::optional<uint64_t> index = read->second.index;
    if (!index) continue;
    if (*index <= applied_index) {
      reads_.extract(read).mapped().done({});
    } else if (read->second.confirmed) {
      std::exchange(read->second.confirmed, nullptr)(*index, applied_index);
    }
  }
}

void ReadIndexes::expire(Time now) {
  for (auto it = reads_.begin(); it != reads_.end();) {
    const auto read = it++;
    if (read->second.until <= now) reads_.extract(read).mapped().done(::fail(Code::kUnavailable, kErrorTimeout));
  }
}

void ReadIndexes::refuse(const Error& error) {
  for (const auto& [context, read] : std::exchange(reads_, {})) read.done(::fail(error));
}

}  // namespace member
