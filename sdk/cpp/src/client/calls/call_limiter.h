// Limits the calls for which no thread waits, since each may need a connection. The others queue in order, while their
// deadlines run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <stop_token>

#include "client/calls/request.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

class Core;

constexpr std::size_t kAsyncCallsMax = 64;  // in flight for one limiter

// Thread-safe.
class CallLimiter {
 public:
  explicit CallLimiter(Core& core) : core_(core) {}

  // `done` runs once, on the timer thread, on a transport thread or inside this call, and must not block.
  void start(Request request, const CallPolicy& policy, const std::stop_token& stop, Done done)
      CONCLAVE_EXCLUDES(mutex_);

 private:
  class Queued;

  void run_waiting() CONCLAVE_EXCLUDES(mutex_);
  void withdraw(std::uint64_t number) CONCLAVE_EXCLUDES(mutex_);
  void free_slot() CONCLAVE_EXCLUDES(mutex_);

  Core& core_;
  AnnotatedMutex mutex_;
  std::map<std::uint64_t, std::shared_ptr<Queued>> waiting_ CONCLAVE_GUARDED_BY(mutex_);
  std::uint64_t last_number_ CONCLAVE_GUARDED_BY(mutex_) = 0;
  std::size_t running_ CONCLAVE_GUARDED_BY(mutex_) = 0;
  bool starting_ CONCLAVE_GUARDED_BY(mutex_) = false;  // a thread is in run_waiting()
};

}  // namespace conclave::inline v1::internal
