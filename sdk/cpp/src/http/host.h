// Name resolution for both transports. getaddrinfo cannot be canceled, so each lookup runs on a detached thread that
// nothing joins. All clients of a process share at most one lookup per name. Thread-safe.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/result.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

class Host : public std::enable_shared_from_this<Host> {
 public:
  using Addresses = Result<std::vector<std::string>>;  // numeric, and at least one
  using Resolved = std::function<void(const Addresses&)>;

  static std::shared_ptr<Host> named(const std::string& name);  // or an IP address without brackets
  explicit Host(std::string name);

  // Calls `done` once, perhaps inside this call; it may be dropped once `owner` has expired. If the lookup fails or is
  // overdue, the result is that of the last successful one. Without such a result, there is no time limit.
  void resolve(std::weak_ptr<void> owner, Resolved done);
  std::string problem() const;  // empty unless the latest lookup has failed or is overdue

 private:
  using Clock = std::chrono::steady_clock;
  struct Waiter {
    std::weak_ptr<void> owner;
    Resolved done;
  };

  void start_lookup() CONCLAVE_REQUIRES(mutex_);
  bool overdue() const CONCLAVE_REQUIRES(mutex_) { return due_ && Clock::now() >= *due_; }
  void run_lookup();
  void wait_until_due();
  void deliver() CONCLAVE_EXCLUDES(mutex_);  // if there is a result

  const std::string name_;
  const bool numeric_;
  mutable AnnotatedMutex mutex_;
  std::condition_variable_any finished_;
  std::optional<Clock::time_point> due_ CONCLAVE_GUARDED_BY(mutex_);  // set while a lookup is in flight
  std::vector<std::string> known_ CONCLAVE_GUARDED_BY(mutex_);
  std::string failure_ CONCLAVE_GUARDED_BY(mutex_);
  std::vector<Waiter> waiters_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace conclave::inline v1::internal
