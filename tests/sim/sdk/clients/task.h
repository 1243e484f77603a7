// The coroutine type of the simulated applications. Destroying a Task destroys its local variables, as if its thread
// had been unwound.
#pragma once

#include <coroutine>
#include <exception>
#include <utility>

namespace sim::sdk {

class [[nodiscard]] Task {
 public:
  struct Promise {
    struct Return : std::suspend_always {
      std::coroutine_handle<> await_suspend(std::coroutine_handle<Promise> done) const noexcept {
        return done.promise().caller;
      }
    };
    Task get_return_object() { return Task(std::coroutine_handle<Promise>::from_promise(*this)); }
    std::suspend_always initial_suspend() const { return {}; }
    Return final_suspend() const noexcept { return {}; }
    void return_void() const {}
    void unhandled_exception() const { std::terminate(); }

    std::coroutine_handle<> caller = std::noop_coroutine();
  };
  using promise_type = Promise;

  Task(Task&& other) noexcept : frame_(std::exchange(other.frame_, nullptr)) {}
  ~Task() {
    if (frame_) frame_.destroy();
  }

  void start() const { frame_.resume(); }
  bool done() const { return frame_.done(); }

  bool await_ready() const { return false; }
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> caller) const {
    frame_.promise().caller = caller;
    return frame_;
  }
  void await_resume() const {}

 private:
  explicit Task(std::coroutine_handle<Promise> frame) : frame_(frame) {}

  std::coroutine_handle<Promise> frame_;
};

}  // namespace sim::sdk
