// Runs the health checks of one registry, one after the other, on a thread of their own. A check that hangs therefore
// delays no lease.
#pragma once

#include <memory>
#include <stop_token>
#include <thread>
#include <vector>

#include "conclave/registry.h"
#include "discovery/health_filter.h"
#include "discovery/registration_core.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

// Thread-safe.
class HealthChecker : public std::enable_shared_from_this<HealthChecker> {
 public:
  explicit HealthChecker(std::shared_ptr<Core> core) : core_(std::move(core)) {}

  // Starts the thread with the first check; kResourceExhausted if it cannot.
  Status add(std::shared_ptr<RegistrationCore> registration, HealthCheck check) CONCLAVE_EXCLUDES(mutex_);
  // These two wait for a running check that they remove, except from inside it.
  void remove(const RegistrationCore& registration) CONCLAVE_EXCLUDES(mutex_);
  void end() CONCLAVE_EXCLUDES(mutex_);

 private:
  struct Check {
    std::shared_ptr<RegistrationCore> registration;
    HealthCheck options;
    HealthFilter filter;
    TimePoint due{};
  };

  void run();
  std::shared_ptr<Check> begin_due_check(TimePoint& wake_at) CONCLAVE_EXCLUDES(mutex_);  // null if none is due
  void end_check() CONCLAVE_EXCLUDES(mutex_);

  const std::shared_ptr<Core> core_;
  std::stop_source stop_;
  Condition added_;

  AnnotatedMutex mutex_;
  std::condition_variable_any check_ended_;
  std::vector<std::shared_ptr<Check>> checks_ CONCLAVE_GUARDED_BY(mutex_);
  const RegistrationCore* checking_ CONCLAVE_GUARDED_BY(mutex_) = nullptr;
  std::thread thread_ CONCLAVE_GUARDED_BY(mutex_);
  std::thread::id thread_id_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace conclave::inline v1::internal
