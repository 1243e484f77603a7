// The timer thread of a client. Runs what is posted and what is due, one at a time. Never the user's code, never
// anything that blocks. It follows CLOCK_BOOTTIME, so what became due while the machine slept runs right after it
// wakes.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <thread>

#include "runtime/clock.h"
#include "runtime/executor.h"

namespace conclave::inline v1::internal {

class Loop : public Executor {
 public:
  using TimerId = std::uint64_t;  // never 0

  // As post(), but not before `when`.
  virtual TimerId at(TimePoint when, Work work) = 0;
  // True if the work will not run. False: it has run, is running, or there is none.
  virtual bool cancel(TimerId id) = 0;

  // Timers that are due go first, so that a stream of posts cannot delay them.
  void post(Work work) final { at(BootClock::now(), std::move(work)); }
};

class ThreadLoop final : public Loop {
 public:
  explicit ThreadLoop(const char* thread_name = "conclave-timer");  // throws std::system_error
  ~ThreadLoop() override;
  ThreadLoop(const ThreadLoop&) = delete;
  ThreadLoop& operator=(const ThreadLoop&) = delete;

  TimerId at(TimePoint when, Work work) override;
  bool cancel(TimerId id) override;
  void stop() override;
  bool on_thread() const override;

 private:
  struct State;
  std::shared_ptr<State> state_;  // shared with the thread, which may outlive this object
  std::thread thread_;
};

}  // namespace conclave::inline v1::internal
