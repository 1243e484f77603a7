// The registrations of one Registry, their KeyKeeper and their health checks.
#pragma once

#include <chrono>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "client/core.h"
#include "conclave/registry.h"
#include "discovery/health_checker.h"
#include "discovery/registration_core.h"
#include "discovery/stray_record_guard.h"
#include "keeper/key_keeper.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

using RegistrationPtr = std::shared_ptr<RegistrationCore>;

// Thread-safe.
class RegistryCore : public std::enable_shared_from_this<RegistryCore> {
 public:
  RegistryCore(std::shared_ptr<Core> core, std::chrono::seconds ttl);

  Result<RegistrationPtr> add(ServiceOptions options, Instance instance) CONCLAVE_EXCLUDES(mutex_);
  // Removes it in the background. None of its callbacks and checks runs afterwards.
  void forget(RegistrationCore& registration);

  // Starts no more health checks, and removes all registrations and then the lease in the background.
  void end(const std::string& why) CONCLAVE_EXCLUDES(mutex_);
  Status close(const CallOptions& call) CONCLAVE_EXCLUDES(mutex_);  // the same, and waits, also for running checks
  void wait_for_checks();                                           // after end(), without a limit

 private:
  Status check_room(const std::string& key) CONCLAVE_REQUIRES(mutex_);
  void guard_against_stray(const Instance& record) CONCLAVE_EXCLUDES(mutex_);

  const std::shared_ptr<Core> core_;
  const std::chrono::seconds ttl_;
  const std::shared_ptr<HealthChecker> health_;

  AnnotatedMutex mutex_;
  std::shared_ptr<KeyKeeper> keeper_ CONCLAVE_GUARDED_BY(mutex_);  // null until the first add()
  std::vector<RegistrationPtr> registrations_ CONCLAVE_GUARDED_BY(mutex_);
  std::deque<std::unique_ptr<StrayRecordGuard>> stray_guards_ CONCLAVE_GUARDED_BY(mutex_);  // oldest first
  bool ended_ CONCLAVE_GUARDED_BY(mutex_) = false;
};

}  // namespace conclave::inline v1::internal
