// The threads that fire `lost()` tokens. request_stop() runs the application's stop callbacks, which may block, so a
// token that finds every thread busy gets a new one.
#pragma once

#include <cstddef>
#include <memory>
#include <stop_token>

namespace conclave::inline v1::internal {

// With this many blocked callbacks, further tokens wait until one returns.
constexpr std::size_t kFiringThreadsMax = 256;

class Firing {
 public:
  virtual ~Firing() = default;

  // Tokens report stop_requested() in the order of these calls, but their callbacks may run concurrently. After stop(),
  // fires at once on the calling thread.
  virtual void fire(std::stop_source source) = 0;
  // Fires the queued tokens and ends the threads. Waits for them, unless it is called from a stop callback.
  virtual void stop() = 0;
};

class ThreadFiring final : public Firing {
 public:
  ThreadFiring();  // throws std::system_error if the first thread cannot start
  ~ThreadFiring() override;
  ThreadFiring(const ThreadFiring&) = delete;
  ThreadFiring& operator=(const ThreadFiring&) = delete;

  void fire(std::stop_source source) override;
  void stop() override;

 private:
  class State;
  std::shared_ptr<State> state_;
};

}  // namespace conclave::inline v1::internal
