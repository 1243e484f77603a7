// Linearizable reads that wait for Raft to confirm a read index, and then for this member to apply it. Raft loop only.
#pragma once

#include <functional>
#include <optional>
#include <unordered_map>
#include <vector>

#include "member/runtime/stage.h"
#include "raft/node.h"

namespace member {

class ReadIndexes {
 public:
  enum class WithoutLeader : uint8_t { kWait, kFail };

  ReadIndexes(raft::Node& node, Time timeout) : node_(node), timeout_(timeout) {}

  // `confirmed` is called before `done`, and only if the index is confirmed but not yet applied.
  using Confirmed = std::function<void(uint64_t index, uint64_t applied_index)>;
  void begin(Time now, WithoutLeader without_leader, std::function<void(Status)> done, Confirmed confirmed = {});
  void take(const raft::Ready& ready);  // its confirmed and dropped reads
  void leader_found();
  void finish(uint64_t applied_index);
  void expire(Time now);
  void refuse(const Error& error);
  bool empty() const { return reads_.empty(); }

 private:
  struct Read {
    std::optional<uint64_t> index;
    Time until{};
    bool waits = false;  // for the next leader
    std::function<void(Status)> done;
    Confirmed confirmed;
  };
  void request_index(uint64_t context);

  raft::Node& node_;
  const Time timeout_;
  uint64_t next_context_ = 1;
  std::unordered_map<uint64_t, Read> reads_;
  std::vector<uint64_t> without_leader_;
};

}  // namespace member
