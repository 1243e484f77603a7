#include "discovery/health_checker.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "client/calls/waits.h"
#include "conclave/text.h"
#include "discovery/record.h"
#include "runtime/blocking.h"
#include "runtime/exception_type.h"
#include "runtime/exhaustion.h"
#include "runtime/signal_mask.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

constexpr const char* kHealthThreadName = "conclave-health";
constexpr int kHealthThreadsMax = 1000;  // one for each registration
constexpr std::chrono::seconds kWarnOfWaitAfter{1};

bool is_other_thread(std::thread::id thread) {
  return thread != std::thread::id() && thread != std::this_thread::get_id();
}

Health run_health_check(const std::function<Health()>& check) {
  Health health;
  try {
    const ApplicationSignals signals;
    health = check();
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

void HealthChecker::Check::observe(Health result) {
  if (removed || registration->is_leaving()) return;
  auto changed = filter.observe(std::move(result));
  if (!changed) return;
  // The default log omits information and repeated lines, so a recovery is a warning too, and each line has a number.
  if (changes > 0 || changed->level != HealthLevel::kPassing)
    registration->core().log(LogLevel::kWarning, registration->key() + ": health is now " +
                                                     std::string(to_string(changed->level)) + " (change " +
                                                     std::to_string(++changes) + ")" +
                                                     (changed->reason.empty() ? "" : ": " + changed->reason));
  registration->set_health(std::move(*changed));
}

Status HealthChecker::add(std::shared_ptr<RegistrationCore> registration, HealthCheck options) {
  const HealthFilter filter(options.fall, options.rise);
  auto check = std::make_shared<Check>(Check{std::move(registration), std::move(options), filter});
  return catch_exhaustion("cannot add the registration", [&]() -> Status {
    const MutexGuard lock(mutex_);
    if (!thread_) thread_ = platform().start_pool(kHealthThreadName, 1);
    checks_.push_back(std::move(check));
    advance();
    return {};
  });
}

void HealthChecker::remove(const RegistrationCore& registration) {
  discard(&registration);
  (void)wait_for_running(&registration, Limit());
}

void HealthChecker::end() { discard(nullptr); }

Status HealthChecker::join(const Limit& limit) {
  if (Status returned = wait_for_running(nullptr, limit); !returned) return returned;
  std::array<std::unique_ptr<Executor>, 2> executors;
  {
    const MutexGuard lock(mutex_);
    executors = {std::move(thread_), std::move(pool_)};
  }
  for (const auto& executor : executors)
    if (executor) executor->stop();
  return {};
}

void HealthChecker::discard(const RegistrationCore* only) {
  std::vector<Function> functions;  // destroyed without the mutex, because they may own the registry
  const MutexGuard lock(mutex_);
  for (const auto& check : checks_) {
    if (only != nullptr && check->registration.get() != only) continue;
    check->removed = true;
    functions.push_back(std::exchange(check->options.check, nullptr));
    if (is_other_thread(check->thread)) check->busy = core_->busy();
  }
  advance();
}

Status HealthChecker::wait_for_running(const RegistrationCore* only, const Limit& limit) {
  std::string key;
  const auto returned = [&] {
    const MutexGuard lock(mutex_);
    const auto running = std::ranges::find_if(checks_, [only](const auto& check) {
      return (only == nullptr || check->registration.get() == only) && is_other_thread(check->thread);
    });
    if (running != checks_.end()) key = (*running)->registration->key();
    return running == checks_.end();
  };
  if (limit.deadline == kNever) {
    const Status soon = run_blocking(wait_until(*core_, returned_, returned, limit.until(after(kWarnOfWaitAfter))));
    if (!soon && !limit.stopped())
      core_->log_exactly(LogLevel::kWarning,
                         key + ": the end of the registration is waiting for a health check to return");
  }
  Status waited = run_blocking(wait_until(*core_, returned_, returned, limit));
  if (waited) return {};
  waited.error().message = "closed, but the health check of " + key + " is still running";
  waited.error().outcome = Outcome::kMayHaveHappened;
  return waited;
}

void HealthChecker::on_timer() {
  const MutexGuard lock(mutex_);
  advance();
}

// Does what is due, and sets the timer. A check that must wait for another one is started when that one returns or
// becomes overdue.
void HealthChecker::advance() {
  const TimePoint now = BootClock::now();
  std::erase_if(checks_, [](const auto& check) { return check->removed && check->thread == std::thread::id(); });
  std::vector<std::shared_ptr<Check>> waiting;
  for (const auto& check : checks_) {
    if (check->due > now) continue;
    if (check->started) {
      report_overdue(*check);
    } else if (!check->registration->is_leaving()) {
      waiting.push_back(check);
    }
  }
  std::ranges::stable_sort(waiting, {}, &Check::due);
  for (const auto& check : waiting) {
    Executor* const executor = available_executor();
    if (executor == nullptr) break;
    check->started = true;
    check->due = after(check->options.timeout);
    executor->post([self = shared_from_this(), check] { self->run(check); });
  }

  TimePoint next = kNever;
  for (const auto& check : checks_)
    if (check->due > now) next = std::min(next, check->due);
  core_->loop().cancel(timer_);
  if (next != kNever) timer_ = core_->loop().at(next, weak_call(this, &HealthChecker::on_timer));
}

void HealthChecker::report_overdue(Check& check) {
  const std::string reason =
      "the health check has not returned within " + std::to_string(check.options.timeout.count()) + " ms";
  if (!std::exchange(check.overdue, true)) core_->log(LogLevel::kWarning, check.registration->key() + ": " + reason);
  check.due = after(check.options.every);
  check.observe(Health::critical(reason));
}

Executor* HealthChecker::available_executor() {
  if (std::ranges::none_of(checks_, &Check::started)) return thread_.get();
  if (std::ranges::none_of(checks_, &Check::overdue)) return nullptr;
  try {
    if (!pool_) pool_ = platform().start_pool(kHealthThreadName, kHealthThreadsMax);
  } catch (const std::system_error&) {  // the overdue check's next critical result causes another attempt
  }
  return pool_.get();
}

void HealthChecker::run(const std::shared_ptr<Check>& check) {
  Function function;
  {
    const MutexGuard lock(mutex_);
    function.swap(check->options.check);
    check->thread = std::this_thread::get_id();
  }
  const std::optional<Health> result = function ? std::optional(run_health_check(function)) : std::nullopt;
  {
    const MutexGuard lock(mutex_);
    if (!check->removed) function.swap(check->options.check);
  }
  function = nullptr;  // of a removed check, whose remover is still waiting

  const MutexGuard lock(mutex_);
  if (result && !check->overdue) check->observe(*result);
  check->started = check->overdue = false;
  check->thread = {};
  check->busy = nullptr;
  check->due = after(check->options.every);
  returned_.notify();
  advance();
}

}  // namespace conclave::inline v1::internal
