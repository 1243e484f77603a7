// The `backlog` stage: does the disk I/O for the leader's backlog (raft/backlog.cc). An error costs only the backlog:
// the member that needed it gets another snapshot.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/thread.h"
#include "member/consensus/backlog_file.h"
#include "member/runtime/stage.h"
#include "raft/ready.h"

namespace member {

class BacklogStage final : public Stage {
 public:
  static constexpr uint64_t kWaitingBytesMax = 64 << 20;

  struct Parts {
    Disk& disk;
    std::string data_dir;
    std::function<void(raft::BacklogRead, raft::Log)> read;
    std::function<void()> failed;  // the stage then ignores all work until the next drop
  };
  explicit BacklogStage(Parts parts) : parts_(std::move(parts)) {}

  // Any thread; in order. False: too much is waiting for the disk, and the caller must drop the backlog.
  bool push(raft::BacklogWork work) EXCLUDES(mutex_);

  Time step() override;
  const char* name() const override { return "backlog"; }

 private:
  Status perform(const raft::BacklogWork& work);
  void release();

  Parts parts_;
  Mutex mutex_;
  raft::BacklogWork waiting_ GUARDED_BY(mutex_);
  uint64_t waiting_bytes_ GUARDED_BY(mutex_) = 0;
  std::optional<BacklogFile> file_;
  bool failed_ = false;
};

}  // namespace member
