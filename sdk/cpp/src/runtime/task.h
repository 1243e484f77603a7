// The coroutine type in which recipes are written. A task never blocks. It suspends, and its Strand resumes it.
#pragma once

#include <atomic>
#include <coroutine>
#include <cstdint>
#include <exception>
#include <memory>
#include <optional>
#include <utility>

#include "runtime/executor.h"

namespace conclave::inline v1::internal {

enum class Driver : std::uint8_t {
  kCaller,      // a blocking call
  kHandler,     // a call that does not block, or work on its behalf
  kBackground,  // the SDK's own work, such as releasing a lock
};

// Runs the steps of a task, and of all tasks that it awaits, one at a time.
class Strand {
 public:
  virtual ~Strand() = default;
  virtual void post(Executor::Work step) = 0;  // thread-safe; never runs `step` inside the call
  virtual Driver driver() const = 0;
};

struct TaskState {
  std::suspend_always initial_suspend() noexcept { return {}; }
  void unhandled_exception() noexcept { exception = std::current_exception(); }

  std::shared_ptr<Strand> strand;
  std::coroutine_handle<> awaiting = std::noop_coroutine();
  std::exception_ptr exception;
};

template <class T>
struct TaskResult : TaskState {
  void return_value(T result) { value.emplace(std::move(result)); }
  T take() {
    if (exception) std::rethrow_exception(exception);
    return std::move(*value);  // NOLINT(bugprone-unchecked-optional-access): the task has returned
  }

  std::optional<T> value;
};

template <>
struct TaskResult<void> : TaskState {
  void return_void() {}
  void take() const {
    if (exception) std::rethrow_exception(exception);
  }
};

// Owns a coroutine that starts when it is awaited. A task that is awaited in the expression that creates it may take
// references; one that is passed to Operations must own its arguments.
template <class T>
class [[nodiscard]] Task {
 public:
  struct Promise : TaskResult<T> {
    struct Final : std::suspend_always {
      std::coroutine_handle<> await_suspend(std::coroutine_handle<Promise> self) noexcept {
        return self.promise().awaiting;
      }
    };

    Task get_return_object() { return Task(std::coroutine_handle<Promise>::from_promise(*this)); }
    Final final_suspend() noexcept { return {}; }
  };
  using promise_type = Promise;

  Task(Task&& other) noexcept : frame_(std::exchange(other.frame_, nullptr)) {}
  Task& operator=(Task&&) = delete;
  ~Task() {
    if (frame_) frame_.destroy();
  }

  // Runs the task until it suspends or ends. Call it from a step of `strand`.
  void begin(std::shared_ptr<Strand> strand) {
    frame_.promise().strand = std::move(strand);
    frame_.resume();
  }
  bool done() const { return frame_.done(); }

  bool await_ready() const noexcept { return false; }
  // A task that ends without suspending returns here, so that a loop over such tasks does not grow the stack.
  template <class Outer>
  bool await_suspend(std::coroutine_handle<Outer> outer) {
    begin(outer.promise().strand);
    if (done()) return false;
    frame_.promise().awaiting = outer;
    return true;
  }
  T await_resume() { return frame_.promise().take(); }

 private:
  explicit Task(std::coroutine_handle<Promise> frame) : frame_(frame) {}

  std::coroutine_handle<Promise> frame_;
};

template <class T>
Task<T> ready(T value) {
  co_return std::move(value);
}

// Returns a task that keeps `owner` alive while `task`, which refers to it, runs.
template <class T>
Task<T> owning([[maybe_unused]] std::shared_ptr<const void> owner, Task<T> task) {
  co_return co_await Task<T>(std::move(task));
}

// Resumes one task once. wake() is thread-safe, and may precede the wait.
class Wakeup {
 public:
  void wake() {
    if (state_.exchange(State::kWoken) == State::kWaiting) strand_->post([task = task_] { task.resume(); });
  }

  auto wait() { return Awaiter{{}, this}; }
  // Allows the same task another wait, and forgets earlier wakes. Call it before checking the awaited state.
  void reset() { state_ = State::kIdle; }

 private:
  enum class State : std::uint8_t { kIdle, kWaiting, kWoken };

  struct Awaiter : std::suspend_always {
    template <class Promise>
    bool await_suspend(std::coroutine_handle<Promise> task) const {
      wakeup->strand_ = task.promise().strand;
      wakeup->task_ = task;
      State idle = State::kIdle;
      return wakeup->state_.compare_exchange_strong(idle, State::kWaiting);
    }

    Wakeup* wakeup;
  };

  std::atomic<State> state_{State::kIdle};
  std::shared_ptr<Strand> strand_;
  std::coroutine_handle<> task_;
};

// `co_await current_driver()` returns who runs the task. It does not suspend.
class DriverQuery : public std::suspend_always {
 public:
  template <class Promise>
  bool await_suspend(std::coroutine_handle<Promise> task) {
    result_ = task.promise().strand->driver();
    return false;
  }
  Driver await_resume() const { return result_; }

 private:
  Driver result_ = Driver::kCaller;
};

inline DriverQuery current_driver() { return {}; }

}  // namespace conclave::inline v1::internal
