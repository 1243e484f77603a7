// Decides when followers learn the commit index. Under load, a message for each commit and its response would be half
// of all Raft messages, so a follower on which nothing waits gets the index with the next append. Raft loop only.
#pragma once

#include <chrono>

#include "member/runtime/stage.h"
#include "raft/node.h"

namespace member {

class CommitNotices {
 public:
  static constexpr Time kDelayMax = std::chrono::milliseconds(5);
  // A follower that has just served a request will probably serve more.
  static constexpr Time kPromptFor = std::chrono::milliseconds(100);

  explicit CommitNotices(raft::Node& node) : node_(node) {}

  // `awaited`: a request or a watcher on this member waits for entries.
  void begin_step(bool awaited, Time now);
  void end_step(Time now);  // after the node's messages were sent
  Time due() const { return due_; }

 private:
  raft::Node& node_;
  Time prompt_until_{};
  Time due_ = kWhenWoken;
  bool withholding_ = false;
};

}  // namespace member
