// Where deferred work runs: on threads in production, and on one seeded scheduler in the simulator.
#pragma once

#include <functional>
#include <memory>
#include <string>

namespace conclave::inline v1::internal {

class Executor {
 public:
  using Work = std::function<void()>;

  virtual ~Executor() = default;

  // Thread-safe. Work starts in the order of these calls, and never inside one. After stop(), it is destroyed instead.
  virtual void post(Work work) = 0;
  // Destroys the work that has not started. Waits for running work, except for the work that calls it.
  virtual void stop() = 0;
  virtual bool on_thread() const = 0;  // whether the caller is work of this executor
};

// The threads are named `name` and a number. Throws std::system_error.
std::unique_ptr<Executor> start_thread_pool(const std::string& name, int threads);

}  // namespace conclave::inline v1::internal
