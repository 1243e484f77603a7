// The tasks of one client for which no thread waits. Their steps run on its timer thread.
#pragma once

#include <condition_variable>
#include <coroutine>
#include <cstddef>
#include <deque>
#include <exception>
#include <memory>
#include <thread>
#include <type_traits>
#include <utility>

#include "runtime/guarded.h"
#include "runtime/loop.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

// Thread-safe.
class Operations final : public Strand, public std::enable_shared_from_this<Operations> {
 public:
  explicit Operations(Loop& loop) : loop_(loop) {}

  // Runs `task` later, destroys it, and passes its result to `done`, which must not block. Tasks begin in the order of
  // these calls. After finish(), both are destroyed unused.
  template <class T, class Done>
  void start(Task<T> task, Done done) {
    const std::coroutine_handle<Root::Promise> root = run(track(), std::move(task), std::move(done)).frame;
    root.promise().strand = shared_from_this();
    if (!enqueue([root] { root.resume(); })) root.destroy();
  }

  // finish() waits until the result is destroyed.
  std::shared_ptr<void> track() CONCLAVE_EXCLUDES(mutex_);

  // Runs the remaining steps in the calling thread until all tasks have ended. The loop must be stopped, and every wait
  // must have been interrupted.
  void finish() CONCLAVE_EXCLUDES(mutex_);

  void post(Executor::Work step) override { enqueue(std::move(step)); }
  bool is_callers_thread() const override { return false; }

 private:
  // A coroutine that destroys itself when it ends.
  struct Root {
    struct Promise : TaskState {
      Root get_return_object() { return {std::coroutine_handle<Promise>::from_promise(*this)}; }
      std::suspend_never final_suspend() noexcept { return {}; }
      void return_void() {}
      void unhandled_exception() noexcept { std::terminate(); }
    };
    using promise_type = Promise;

    std::coroutine_handle<Promise> frame;
  };

  template <class T, class Done>
  static Root run([[maybe_unused]] std::shared_ptr<void> tracked, Task<T> task, Done done) {
    if constexpr (std::is_void_v<T>) {
      co_await Task<T>(std::move(task));
      done();
    } else {
      T result = co_await Task<T>(std::move(task));
      done(std::move(result));
    }
  }

  enum class Phase : std::uint8_t { kIdle, kScheduled, kFinishing, kFinished };

  bool enqueue(Executor::Work step) CONCLAVE_EXCLUDES(mutex_);
  void schedule() CONCLAVE_REQUIRES(mutex_);
  void run_steps() CONCLAVE_EXCLUDES(mutex_);
  void run_first() CONCLAVE_REQUIRES(mutex_);  // unlocks meanwhile

  Loop& loop_;
  AnnotatedMutex mutex_;
  std::condition_variable_any changed_;
  std::deque<Executor::Work> steps_ CONCLAVE_GUARDED_BY(mutex_);  // at most one per task
  std::size_t tracked_ CONCLAVE_GUARDED_BY(mutex_) = 0;
  Phase phase_ CONCLAVE_GUARDED_BY(mutex_) = Phase::kIdle;
  bool in_step_ CONCLAVE_GUARDED_BY(mutex_) = false;
};

}  // namespace conclave::inline v1::internal
