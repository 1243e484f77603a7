// Runs jobs on its own threads. Its user bounds the queue: each job holds a connection, or the turn of a check.
#pragma once

#include <absl/synchronization/mutex.h>

#include <deque>
#include <functional>
#include <thread>
#include <vector>

namespace gateway {

class WorkQueue {
 public:
  explicit WorkQueue(int threads);
  ~WorkQueue() { stop(); }

  void post(std::function<void()> job);
  void stop();  // waits for running jobs; drops the others, and those posted later

 private:
  std::function<void()> next();

  absl::Mutex mutex_;
  absl::CondVar posted_;
  std::deque<std::function<void()>> jobs_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<std::jthread> threads_;
};

}  // namespace gateway
