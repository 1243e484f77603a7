// Threads that hash passwords, so that logins never stall I/O or the state machine. Thread-safe.
#pragma once

#include <deque>
#include <functional>
#include <thread>
#include <vector>

#include "base/thread.h"

namespace rpc {

class PasswordWorkers {
 public:
  static constexpr size_t kQueueMax = 1024;

  explicit PasswordWorkers(size_t threads, size_t queue_max = kQueueMax);
  ~PasswordWorkers() { stop(); }
  PasswordWorkers(const PasswordWorkers&) = delete;
  PasswordWorkers& operator=(const PasswordWorkers&) = delete;

  bool submit(std::function<void()> job) EXCLUDES(mutex_);  // false if the queue is full or stopped
  void stop() EXCLUDES(mutex_);                             // waits for running jobs and drops the queued ones

 private:
  void run() EXCLUDES(mutex_);

  const size_t queue_max_;
  Mutex mutex_;
  Condition changed_;
  std::deque<std::function<void()>> queue_ GUARDED_BY(mutex_);
  bool stopping_ GUARDED_BY(mutex_) = false;
  std::vector<std::thread> threads_;
};

}  // namespace rpc
