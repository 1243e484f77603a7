// Runs the health checks of one registry on threads of their own, so that a check that hangs delays no lease. The
// client's timer thread watches their timeouts.
//
// Checks run one at a time and on the same thread, because they may share objects that are not thread-safe. Only while
// one is overdue do the others run concurrently, on a pool.
#pragma once

#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "conclave/registry.h"
#include "discovery/health_filter.h"
#include "discovery/registration_core.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

// Thread-safe. No function waits for the check that calls it.
class HealthChecker : public std::enable_shared_from_this<HealthChecker> {
 public:
  explicit HealthChecker(std::shared_ptr<Core> core) : core_(std::move(core)) {}

  // Starts the thread with the first check; kResourceExhausted if it cannot.
  Status add(std::shared_ptr<RegistrationCore> registration, HealthCheck options) CONCLAVE_EXCLUDES(mutex_);
  // Waits without a limit if the check is running. Its function is destroyed before this returns.
  void remove(const RegistrationCore& registration) CONCLAVE_EXCLUDES(mutex_);
  // No check starts afterwards. Does not wait, but Core::close() waits for the running checks within its timeout.
  void end() CONCLAVE_EXCLUDES(mutex_);
  // Call after end(). Waits until no check is running, and then ends the threads.
  Status join(const Limit& limit) CONCLAVE_EXCLUDES(mutex_);

 private:
  using Function = std::function<Health()>;

  // Guarded by mutex_. A check stays in checks_ until it is removed and its function has returned.
  struct Check {
    void observe(Health result);

    std::shared_ptr<RegistrationCore> registration;
    HealthCheck options;  // its function is taken out for each run and on removal, so the timer never destroys it
    HealthFilter filter;
    TimePoint due{};            // of the next run; while it is started, of the next critical result
    std::uint64_t changes = 0;  // of the level, which is passing at first
    bool started = false;
    bool overdue = false;
    bool removed = false;
    std::thread::id thread = {};           // set while application code runs
    std::shared_ptr<void> busy = nullptr;  // see Core::busy()
  };

  void on_timer() CONCLAVE_EXCLUDES(mutex_);
  void advance() CONCLAVE_REQUIRES(mutex_);
  void report_overdue(Check& check) CONCLAVE_REQUIRES(mutex_);
  Executor* available_executor() CONCLAVE_REQUIRES(mutex_);  // null if the next check must wait

  void run(const std::shared_ptr<Check>& check) CONCLAVE_EXCLUDES(mutex_);
  // These take `only` for the check of one registration, and null for all.
  void discard(const RegistrationCore* only) CONCLAVE_EXCLUDES(mutex_);
  Status wait_for_running(const RegistrationCore* only, const Limit& limit) CONCLAVE_EXCLUDES(mutex_);

  const std::shared_ptr<Core> core_;
  Condition returned_;

  AnnotatedMutex mutex_;
  std::vector<std::shared_ptr<Check>> checks_ CONCLAVE_GUARDED_BY(mutex_);
  std::unique_ptr<Executor> thread_ CONCLAVE_GUARDED_BY(mutex_);
  std::unique_ptr<Executor> pool_ CONCLAVE_GUARDED_BY(mutex_);  // null until it is needed
  Loop::TimerId timer_ CONCLAVE_GUARDED_BY(mutex_) = 0;
};

}  // namespace conclave::inline v1::internal
