// Time, randomness, identity and threads. The SDK's engine gets them only from here, so that the simulator can replace
// them.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "runtime/executor.h"
#include "runtime/firing.h"
#include "runtime/loop.h"

namespace conclave::inline v1::internal {

class Platform {
 public:
  virtual ~Platform() = default;

  virtual TimePoint now() = 0;
  virtual std::chrono::system_clock::time_point wall_time() = 0;
  virtual std::uint64_t random() = 0;
  virtual std::string host_name() = 0;  // any bytes; empty if unknown
  virtual std::int64_t process_id() = 0;

  // These throw std::system_error if the process has no thread or descriptor left.
  virtual std::unique_ptr<Loop> start_loop(const char* name) = 0;
  virtual std::unique_ptr<Executor> start_pool(const std::string& name, int threads) = 0;
  virtual std::unique_ptr<Firing> start_firing() = 0;

  // As `wake.wait(lock)`, which may also return without a notification. Blocking calls wait here and nowhere else.
  virtual void wait(std::condition_variable& wake, std::unique_lock<std::mutex>& lock) = 0;
};

// Returns the platform of the calling thread: the operating system, unless a ScopedPlatform exists.
Platform& platform();

// Makes `replacement` the calling thread's platform while it exists. These may nest.
class ScopedPlatform {
 public:
  explicit ScopedPlatform(Platform& replacement);
  ~ScopedPlatform();
  ScopedPlatform(const ScopedPlatform&) = delete;
  ScopedPlatform& operator=(const ScopedPlatform&) = delete;

 private:
  Platform* const previous_;
};

}  // namespace conclave::inline v1::internal
