// Threads that run jobs from a bounded queue in order, for work that would stall the caller's thread. Thread-safe.
#pragma once

#include <deque>
#include <functional>
#include <thread>
#include <vector>

#include "base/thread.h"

class WorkerPool {
 public:
  // `name` is a literal of at most 15 characters, for the threads.
  WorkerPool(const char* name, size_t threads, size_t queue_max);
  ~WorkerPool() { stop(); }
  WorkerPool(const WorkerPool&) = delete;
  WorkerPool& operator=(const WorkerPool&) = delete;

  bool submit(std::function<void()> job) EXCLUDES(mutex_);  // false if the queue is full or stopped
  void stop() EXCLUDES(mutex_);                             // waits for running jobs and drops the queued ones
  // Runs the first queued job on the calling thread, for a pool without threads. Returns false if there is none.
  bool run_one() EXCLUDES(mutex_);

 private:
  void run() EXCLUDES(mutex_);

  const char* const name_;
  const size_t queue_max_;
  Mutex mutex_;
  Condition changed_;
  std::deque<std::function<void()>> queue_ GUARDED_BY(mutex_);
  bool stopping_ GUARDED_BY(mutex_) = false;
  std::vector<std::thread> threads_;
};
