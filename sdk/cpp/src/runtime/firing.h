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
  Firing();  // throws std::system_error if the first thread cannot start
  ~Firing();
  Firing(const Firing&) = delete;
  Firing& operator=(const Firing&) = delete;

  // Tokens report stop_requested() in the order of these calls, but their callbacks may run concurrently. After stop(),
  // fires at once on the calling thread.
  void fire(std::stop_source source);
  // Fires the queued tokens and ends the threads. Waits for them, unless it is called from a stop callback.
  void stop();

 private:
  class State;
  std::shared_ptr<State> state_;
};

}  // namespace conclave::inline v1::internal
