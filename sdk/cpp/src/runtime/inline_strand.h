// Runs a task without a thread of its own: each step runs in the thread that ends the task's wait.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "runtime/guarded.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

// Unlike other strands, this one runs a step inside post(), unless another thread is running one. Whatever wakes its
// task must therefore hold no mutex that the task or `done` takes.
template <class T, class Done>
class InlineStrand final : public Strand, public std::enable_shared_from_this<InlineStrand<T, Done>> {
 public:
  InlineStrand(Task<T> task, Done done) : task_(std::make_unique<Task<T>>(std::move(task))), done_(std::move(done)) {}

  void begin() {
    post([this] { task_->begin(this->shared_from_this()); });
  }

  void post(Executor::Work step) override CONCLAVE_EXCLUDES(mutex_) {
    const auto self = this->shared_from_this();
    if (!claim(step)) return;
    do {
      step();
      if (task_->done()) return finish();
    } while (take_next(step));
  }

  Driver driver() const override { return Driver::kHandler; }

 private:
  // False: the thread that is running a step will run this one too. A task waits for one thing at a time.
  bool claim(Executor::Work& step) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    if (!std::exchange(running_, true)) return true;
    next_ = std::move(step);
    return false;
  }

  bool take_next(Executor::Work& step) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    step = std::exchange(next_, nullptr);
    running_ = step != nullptr;
    return running_;
  }

  void finish() {
    T result = task_->await_resume();
    task_.reset();  // it refers to this strand
    Done done = std::move(done_);
    done(std::move(result));
  }

  std::unique_ptr<Task<T>> task_;
  Done done_;
  AnnotatedMutex mutex_;
  bool running_ CONCLAVE_GUARDED_BY(mutex_) = false;
  Executor::Work next_ CONCLAVE_GUARDED_BY(mutex_);
};

// Begins `task` in this thread, and passes its result to `done`. Neither may block.
template <class T, class Done>
void run_inline(Task<T> task, Done done) {
  std::make_shared<InlineStrand<T, Done>>(std::move(task), std::move(done))->begin();
}

}  // namespace conclave::inline v1::internal
