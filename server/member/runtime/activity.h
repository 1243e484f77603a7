// How much time a member has spent in each state that delays requests. The difference between two readings explains a
// slow request, without tracing every request through the stages.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

namespace member {

// One thread at a time calls set(); any thread may read.
class Stopwatch {
 public:
  void set(bool running, std::chrono::nanoseconds now) {
    const int64_t state = state_.load(std::memory_order_relaxed);
    if (((state & 1) != 0) == running) return;
    const int64_t base = (state >> 1) + (running ? -now.count() : now.count());
    state_.store(base * 2 + (running ? 1 : 0), std::memory_order_relaxed);
  }

  // Includes the period that is still running.
  std::chrono::nanoseconds total(std::chrono::nanoseconds now) const {
    const int64_t state = state_.load(std::memory_order_relaxed);
    return std::chrono::nanoseconds((state >> 1) + ((state & 1) != 0 ? now.count() : 0));
  }

 private:
  // The lowest bit is set while it runs. The others hold the total, less the start time of the running period.
  std::atomic<int64_t> state_{0};
};

struct Activity {
  Stopwatch no_leader;
  Stopwatch wal_sync;     // writing and syncing the Raft log
  Stopwatch apply;        // applying entries, compacting or defragmenting
  Stopwatch store_pause;  // waiting for the end of a checkpoint
};

}  // namespace member
