// Runs a task in the calling thread, which sleeps between its steps.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <utility>

#include "runtime/platform.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

// A task waits for one thing at a time, so at most one step is due.
class CallerStrand final : public Strand {
 public:
  void post(Executor::Work step) override {
    std::unique_lock lock(mutex_);
    step_ = std::move(step);
    lock.unlock();  // the woken thread needs it at once
    posted_.notify_one();
  }

  bool is_callers_thread() const override { return true; }

  void run_step() {
    std::unique_lock lock(mutex_);
    while (!step_) platform().wait(posted_, lock);
    const Executor::Work step = std::exchange(step_, nullptr);
    lock.unlock();
    step();
  }

 private:
  std::mutex mutex_;  // guards step_; Platform::wait needs a std::mutex
  std::condition_variable posted_;
  Executor::Work step_;
};

// Not for the timer thread or a transport thread, which the task may be waiting for.
template <class T>
T run_blocking(Task<T> task) {
  const auto strand = std::make_shared<CallerStrand>();
  task.begin(strand);
  while (!task.done()) strand->run_step();
  return task.await_resume();
}

}  // namespace conclave::inline v1::internal
