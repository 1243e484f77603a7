#include "discovery/health_checker.h"

#include <algorithm>
#include <utility>

#include "client/calls/waits.h"
#include "conclave/text.h"
#include "discovery/record.h"
#include "runtime/blocking.h"
#include "runtime/exception_type.h"
#include "runtime/exhaustion.h"
#include "runtime/thread.h"

namespace conclave::inline v1::internal {

namespace {

Health run_health_check(const HealthCheck& options) {
  Health health;
  try {
    const ApplicationSignals signals;
    health = options.check();
  } catch (const std::exception& e) {
    health = Health::critical("the check threw " + exception_type(e));
  } catch (...) {
    health = Health::critical("the check threw");
  }
  if (!is_utf8(health.reason)) health.reason = "(the reason is not UTF-8)";
  health.reason.resize(truncate_utf8(health.reason, kReasonBytesMax).size());
  return health;
}

}  // namespace

Status HealthChecker::add(std::shared_ptr<RegistrationCore> registration, HealthCheck check) {
  const HealthFilter filter(check.fall, check.rise);
  auto entry = std::make_shared<Check>(Check{std::move(registration), std::move(check), filter});
  return catch_exhaustion("cannot add the registration", [&]() -> Status {
    const MutexGuard lock(mutex_);
    if (!thread_.joinable()) {
      thread_ = start_thread("conclave-health", [self = shared_from_this()] { self->run(); });
      thread_id_ = thread_.get_id();
    }
    checks_.push_back(std::move(entry));
    added_.notify();
    return {};
  });
}

void HealthChecker::remove(const RegistrationCore& registration) {
  std::shared_ptr<Check> removed;  // destroyed without the mutex, because its function may own the registry
  const MutexGuard lock(mutex_);
  const auto found =
      std::ranges::find_if(checks_, [&](const auto& check) { return check->registration.get() == &registration; });
  if (found != checks_.end()) {
    removed = std::move(*found);
    checks_.erase(found);
  }
  while (checking_ == &registration && thread_id_ != std::this_thread::get_id()) check_ended_.wait(mutex_);
}

void HealthChecker::end() {
  stop_.request_stop();
  std::vector<std::shared_ptr<Check>> removed;
  std::thread thread;
  {
    const MutexGuard lock(mutex_);
    removed.swap(checks_);
    thread.swap(thread_);
  }
  join_or_detach(thread);
}

void HealthChecker::run() {
  while (!stop_.stop_requested() && !core_->ended()) {
    const std::stop_token added = added_.next();
    TimePoint wake_at = kNever;
    const auto check = begin_due_check(wake_at);
    if (!check) {
      (void)run_blocking(wait_for(*core_, added, Limit(wake_at, stop_.get_token())));
      continue;
    }
    auto changed = check->filter.observe(run_health_check(check->options));
    check->due = after(check->options.every);
    if (changed) check->registration->set_health(std::move(*changed));
    end_check();
  }
}

std::shared_ptr<HealthChecker::Check> HealthChecker::begin_due_check(TimePoint& wake_at) {
  const MutexGuard lock(mutex_);
  const std::shared_ptr<Check>* first = nullptr;
  for (const auto& check : checks_) {
    if (check->due >= wake_at || check->registration->is_leaving()) continue;
    wake_at = check->due;
    first = &check;
  }
  if (first == nullptr || wake_at > BootClock::now()) return nullptr;
  checking_ = (*first)->registration.get();
  return *first;
}

void HealthChecker::end_check() {
  const MutexGuard lock(mutex_);
  checking_ = nullptr;
  check_ended_.notify_all();
}

}  // namespace conclave::inline v1::internal
