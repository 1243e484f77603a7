// Runs one non-blocking call from a Task, with a random timeout or cancellation, and records its outcome.
//
//   Call<Lock> call(app, "lock");
//   nonblocking::lock(mutex, call.options(), call.done());
//   Result<Lock> lock = co_await call;
#pragma once

#include <coroutine>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "conclave/completion.h"
#include "sim/sdk/app.h"

namespace sim::sdk {

class CallState {
 public:
  CallState(App& owner, const char* operation);

  conclave::CallOptions options() const { return {.timeout = timeout_, .stop = stop_.get_token()}; }
  void complete(const conclave::Error* error);  // null: success

  App& app;
  CallRecord& record;
  std::coroutine_handle<> task = nullptr;  // set while it awaits the call
  bool abandoned = false;                  // the task has been destroyed

 private:
  Time took() const;  // without the pauses of its process
  void check_error(const conclave::Error& error);
  bool may_be_uncertain(const conclave::Error& error) const;

  const char* const operation_;
  const std::uint64_t unanswered_before_;
  const std::uint64_t forgotten_before_;
  const Time paused_before_;
  const std::stop_source stop_;
  std::optional<std::chrono::milliseconds> timeout_;
};

template <class T>
class Call {
 public:
  Call(App& app, const char* operation) : state_(std::make_shared<State>(app, operation)) {}
  ~Call() {
    state_->abandoned = true;
    state_->result.reset();
  }
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;

  CallRecord& record() const { return state_->record; }
  const std::string& id() const { return record().id; }
  conclave::CallOptions options() const { return state_->options(); }

  // `observe` gets the result even if the task has been destroyed.
  conclave::Completion<T> done(std::function<void(const conclave::Result<T>&)> observe = nullptr) const {
    return [state = state_, observe = std::move(observe)](conclave::Result<T> result) {
      state->complete(result ? nullptr : &result.error());
      if (observe) observe(result);
      if (state->abandoned) return;
      state->result.emplace(std::move(result));
      if (state->task && !state->app.ending()) std::exchange(state->task, nullptr).resume();
    };
  }

  struct Awaiter;
  Awaiter operator co_await() const { return {state_.get()}; }

 private:
  struct State : CallState {
    using CallState::CallState;
    std::optional<conclave::Result<T>> result;
  };

  const std::shared_ptr<State> state_;
};

template <class T>
struct Call<T>::Awaiter {
  bool await_ready() const { return state->result.has_value(); }
  void await_suspend(std::coroutine_handle<> task) const { state->task = task; }
  conclave::Result<T> await_resume() const { return std::move(*state->result); }

  State* state;
};

}  // namespace sim::sdk
