// Limits the database growth that this member has proposed but not yet applied; further writes wait. Other members
// cannot see that growth, so the limit bounds how far the quota can be exceeded. It also bounds the work that a small
// request can put ahead of the others in the apply stage. Thread-safe.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "base/thread.h"
#include "base/world.h"
#include "member/alarms/quota.h"
#include "member/alarms/write_growth.h"
#include "member/runtime/active_store.h"
#include "member/runtime/waiters.h"

namespace member {

class WriteQueue {
 public:
  // Small writes have a queue and a window of their own, so that they do not wait behind large ones.
  static constexpr int64_t kSmallWriteBytes = 4096;
  static constexpr int64_t kWindowsPerQuota = 32;
  static constexpr int64_t kWindowBytesMin = 128 << 10;
  static constexpr int64_t kWindowBytesMax = 32 << 20;
  // Reserved for each copied value beyond its current size, because a write in flight may be replacing it.
  static constexpr int64_t kCopyMarginBytes = 1 << 20;

  struct Parts {
    Clock& clock;
    ActiveStore& data;
    Quota& quota;
    Waiters& waiters;
    int64_t copied_bytes_max = 0;                      // of one command
    std::function<bool(Command)> propose;              // false: overloaded
    std::function<bool(std::function<void()>)> defer;  // runs it on a thread that may read the store; false: overloaded
    // See OnceProposer.
    std::function<void(const conclavepb::Entry&, Done, std::function<void(Done)>)> refuse_unless_repeat;
  };
  explicit WriteQueue(Parts parts);

  // One command, from add() to finish().
  class Write {
   public:
    Write(uint64_t request_id, WriteGrowth growth) : request_id_(request_id), growth_(std::move(growth)) {}

   private:
    friend class WriteQueue;
    const uint64_t request_id_;
    const WriteGrowth growth_;
    int64_t reserved_bytes_ = 0;  // this and finished_ are guarded by the queue's mutex
    bool finished_ = false;
  };

  // Proposes the command now or later, or fails its waiter, which must exist.
  void add(const std::shared_ptr<Write>& write, Command command) EXCLUDES(mutex_);
  void finish(Write& write) EXCLUDES(mutex_);  // call it when the waiter ends, however it ends
  void resume() EXCLUDES(mutex_);              // call it regularly, in case `defer` was overloaded

 private:
  struct Lane {
    std::deque<std::shared_ptr<Write>> waiting;
    int64_t reserved_bytes = 0;
  };

  Lane& lane_of(const Write& write) REQUIRES(mutex_);
  bool reserve(Write& write, int64_t growth_bytes) REQUIRES(mutex_);
  void drain() EXCLUDES(mutex_);
  bool start_first(size_t lane) EXCLUDES(mutex_);
  int64_t copied_bytes(const Write& write) const;
  void propose(Command command) const;
  void refuse_unless_repeat(const Command& command, std::function<void(Done)> refuse) const;

  const Parts parts_;
  const int64_t window_bytes_;
  Mutex mutex_;
  std::array<Lane, 2> lanes_ GUARDED_BY(mutex_);  // of small and of large writes
  bool drain_requested_ GUARDED_BY(mutex_) = false;
};

}  // namespace member
