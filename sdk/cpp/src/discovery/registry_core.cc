#include "discovery/registry_core.h"

#include <algorithm>
#include <utility>

#include "conclave/text.h"
#include "discovery/record.h"
#include "runtime/blocking.h"
#include "runtime/exception_type.h"
#include "runtime/exhaustion.h"
#include "runtime/thread.h"
#include "runtime/wait_for_stop.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::milliseconds kIdlePoll{50};  // how often drain() asks whether the program is idle
constexpr std::size_t kRegistrationsMax = 1000;

}  // namespace

RegistrationCore::RegistrationCore(ServiceOptions options, Instance instance, std::unique_ptr<CallbackQueue> queue)
    : key(record_key(instance)),
      id(instance.id),
      check(std::move(options.health)),
      on_state(std::move(options.on_state)),
      callbacks(std::move(queue)),
      record(std::move(instance)),
      health_known(check.check == nullptr),
      own_override(override_prefix(record.service) + id),
      filter(check.fall, check.rise) {
  if (!health_known) why = "waiting for the result of the first health check";
}

std::string RegistrationCore::encoded() const { return encode_record(record, own_override.value()); }

void RegistrationCore::on_override(const std::string& before) {
  write = write || (own_override.value() != before && encoded() != encode_record(record, before));
}

void RegistrationCore::notify() const {
  if (on_state) callbacks->post([tell = on_state, now = state, reason = why] { tell(now, reason); });
}

RegistryCore::RegistryCore(std::shared_ptr<Core> core, std::chrono::seconds ttl)
    : core_(std::move(core)),
      opener_(std::make_shared<SessionOpener>(core_, *this, SessionOpener::Options{.ttl = ttl})) {}

Status RegistryCore::start_threads(bool with_health_checks) {
  return catch_exhaustion("cannot add the registration", [&]() -> Status {
    const std::stop_token stop = stop_.get_token();
    if (!worker_.joinable())
      worker_ = start_thread("conclave-reg", [self = shared_from_this(), stop] { self->work(stop); });
    if (with_health_checks && !health_.joinable()) {
      health_ = start_thread("conclave-health", [self = shared_from_this(), stop] { self->check_health(stop); });
      health_id_ = health_.get_id();
    }
    return {};
  });
}

void RegistryCore::end(const std::string& why) {
  std::vector<RegistrationPtr> ended;  // destroyed without the mutex, because their callbacks may own the registry
  std::vector<Instance> leaving;
  std::shared_ptr<SessionCore> session;  // null: it never had one
  {
    Lock lock(mutex_);
    if (ended_) return;
    ended_ = true;
  }
  opener_->end();
  stop_.request_stop();
  join_or_detach(worker_);
  join_or_detach(health_);
  {
    Lock lock(mutex_);
    session = leaving_ = std::move(session_);
    left_ = session == nullptr;
    for (const auto& registration : registrations_) {
      end_watch(*registration);
      if (registration->in_cluster) leaving.push_back(registration->record);
      if (!registration->final()) set_state(*registration, RegistrationState::kGone, why);
    }
    ended.swap(registrations_);
    stray_guards_.clear();
    changed();
    release_former_lease(lock);
  }
  if (!session) return;
  say_farewell(batcher_, std::move(session), leaving, weak_call(this, [](RegistryCore& self) {
                 Lock lock(self.mutex_);
                 self.left_ = true;
                 self.changed();
               }));
}

Status RegistryCore::close(const CallOptions& call) {
  if (core_->closed()) return fail(core_->why_closed());
  const TimePoint deadline = deadline_of(call, core_->call_timeout());
  const auto self = shared_from_this();  // end() may destroy a callback that owns the registry
  end("the registry was closed");
  std::shared_ptr<SessionCore> session;
  {
    Lock lock(mutex_);
    if (auto left = wait(lock, deadline, call.stop, [this] { return left_; }); !left) {
      left.error().message = "not confirmed yet: the registrations are removed in the background, or expire";
      left.error().outcome = Outcome::kMayHaveHappened;
      return left;
    }
    session = leaving_;
  }
  if (!session) return {};
  auto revoked = run_blocking(session->revoke(Limit(deadline, call.stop)));
  if (!revoked) revoked.error().outcome = Outcome::kMayHaveHappened;  // it is being revoked anyway
  return revoked;
}

Result<RegistrationPtr> RegistryCore::add(ServiceOptions options, Instance instance) {
  if (core_->closed()) return fail(core_->why_closed());
  auto queue = core_->callback_queue("registration " + instance.service + "/" + instance.id);
  auto registration = std::make_shared<RegistrationCore>(std::move(options), std::move(instance), std::move(queue));
  Lock lock(mutex_);
  if (ended_) return fail(Code::kFailedPrecondition, "the registry is closed");
  if (registrations_.size() >= kRegistrationsMax)
    return fail(Code::kResourceExhausted,
                "at most " + std::to_string(kRegistrationsMax) + " registrations are allowed in one registry");
  for (const auto& other : registrations_) {
    if (other->key != registration->key || other->final()) continue;
    if (!other->removal)
      return fail(Code::kInvalidArgument, registration->key + " is registered by this registry already");
    registration->predecessor = other;
  }
  if (auto started = start_threads(registration->check.check != nullptr); !started)
    return fail(std::move(started.error()));
  registrations_.push_back(registration);
  changed();
  return registration;
}

void RegistryCore::forget(const RegistrationPtr& registration) {
  {
    Lock lock(mutex_);
    registration->removal = true;
    changed();
    if (health_id_ != std::this_thread::get_id()) wake_.wait(lock, [&] { return checking_ != registration; });
  }
  registration->callbacks->close();
}

RegistrationState RegistryCore::state(const RegistrationPtr& registration) const {
  if (core_->forked()) return RegistrationState::kGone;
  Lock lock(mutex_);
  return registration->state;
}

void RegistryCore::changed() {
  ++changes_;
  wake_.notify_all();
}

void RegistryCore::set_state(RegistrationCore& registration, RegistrationState state, const std::string& why) {
  registration.why = why;
  if (std::exchange(registration.state, state) != state) registration.notify();
  changed();
}

Status RegistryCore::wait(Lock& lock, TimePoint until, const std::stop_token& stop,
                          const std::function<bool()>& ready) {
  wait_until(wake_, lock, until, stop, ready);
  if (ready()) return {};
  if (stop.stop_requested()) return fail(Code::kCancelled, "stopped by the caller");
  return fail(Code::kDeadlineExceeded, "timed out waiting for the cluster to confirm the registration change");
}

Status RegistryCore::wait_ready(const RegistrationPtr& registration, const CallOptions& call) {
  if (core_->forked()) return fail(Core::forked_error());
  Lock lock(mutex_);
  auto waited = wait(lock, deadline_of(call, std::nullopt), call.stop,
                     [&] { return registration->state != RegistrationState::kRegistering; });
  if (!waited) {
    waited.error().message =
        registration->key + " is not registered yet" + (registration->why.empty() ? "" : ": " + registration->why);
    return waited;
  }
  if (registration->state == RegistrationState::kRegistered) return {};
  return fail(registration->state == RegistrationState::kDisplaced ? Code::kAborted : Code::kFailedPrecondition,
              registration->why);
}

Status RegistryCore::update(const RegistrationPtr& registration, const CallOptions& call,
                            const std::function<void(Instance&)>& edit) {
  if (core_->forked()) return fail(Core::forked_error());
  RegistrationCore& own = *registration;
  const auto ended = [&] { return own.final() || own.state == RegistrationState::kDraining; };
  const auto ended_error = [&] {
    return fail(own.state == RegistrationState::kDisplaced ? Code::kAborted : Code::kFailedPrecondition,
                "cannot update " + own.key + ": " + own.why);
  };
  Lock lock(mutex_);
  if (ended()) return ended_error();
  edit(own.record);
  own.write = true;
  const std::uint64_t sequence = ++own.updates;
  changed();
  auto waited = wait(lock, deadline_of(call, core_->call_timeout()), call.stop,
                     [&] { return own.updates_stored >= sequence || ended(); });
  if (own.updates_stored >= sequence) return {};
  Error error = waited ? ended_error().value() : std::move(waited.error());
  if (!waited) error.message = own.key + ": " + error.message + "; the update continues in the background";
  error.outcome = Outcome::kMayHaveHappened;
  return fail(std::move(error));
}

Status RegistryCore::drain(const RegistrationPtr& registration, const DrainOptions& options) {
  if (core_->forked()) return fail(Core::forked_error());
  const TimePoint grace_over = after(options.grace);
  Lock lock(mutex_);
  if (registration->state == RegistrationState::kGone) return {};
  if (registration->state == RegistrationState::kDisplaced) return fail(Code::kAborted, registration->why);
  registration->record.draining = true;
  registration->write = true;
  set_state(*registration, RegistrationState::kDraining, "draining");
  // Others must know before the grace is of use; but a cluster that does not answer must not make it longer.
  (void)wait(lock, std::min(grace_over, deadline_of(options.call, core_->call_timeout())), options.call.stop,
             [&] { return registration->draining_stored || !registration->in_cluster || registration->final(); });
  while (registration->in_cluster && !registration->final() && !options.call.stop.stop_requested() &&
         BootClock::now() < grace_over) {
    if (options.idle) {
      lock.unlock();
      const bool idle = options.idle();
      lock.lock();
      if (idle) break;
    }
    const TimePoint step = options.idle ? std::min(grace_over, after(kIdlePoll)) : grace_over;
    (void)wait(lock, step, options.call.stop, [&] { return registration->final(); });
  }
  registration->removal = true;
  registration->retry_at = {};
  changed();
  auto gone = wait(lock, deadline_of(options.call, core_->call_timeout()), options.call.stop,
                   [&] { return registration->final(); });
  if (!gone) {
    if (!registration->reported.empty()) gone.error().message += ": " + registration->reported;
    gone.error().message += "; it is removed in the background, or expires with its lease";
    gone.error().outcome = Outcome::kMayHaveHappened;
    return gone;
  }
  if (registration->state == RegistrationState::kDisplaced) return fail(Code::kAborted, registration->why);
  return {};
}

// The user's checks, one after the other, each when it is due.
void RegistryCore::check_health(const std::stop_token& stop) {
  Lock lock(mutex_);
  while (!stop.stop_requested()) {
    TimePoint wake_at = kNever;
    RegistrationPtr due;
    for (const auto& registration : registrations_) {
      if (!registration->check.check || registration->removal || registration->final()) continue;
      if (registration->check_at < wake_at) {
        wake_at = registration->check_at;
        due = registration;
      }
    }
    if (!due || wake_at > BootClock::now()) {
      due = nullptr;  // must not become the last reference while this thread waits
      const auto count = registrations_.size();
      (void)wait(lock, wake_at, stop, [&] { return registrations_.size() != count; });
      continue;
    }
    checking_ = due;
    lock.unlock();
    Health answer;
    try {
      const ApplicationSignals signals;
      answer = due->check.check();
    } catch (const std::exception& e) {
      answer = Health::critical("the check threw " + exception_type(e));
    } catch (...) {
      answer = Health::critical("the check threw");
    }
    if (!is_utf8(answer.reason)) answer.reason = "(the reason is not UTF-8)";
    answer.reason.resize(truncate_utf8(answer.reason, kReasonBytesMax).size());
    lock.lock();
    checking_ = nullptr;
    due->check_at = after(due->check.every);
    if (auto changed = due->filter.observe(std::move(answer))) {
      due->record.health = std::move(*changed);
      if (!due->health_known) due->why.clear();
      due->health_known = true;
      due->write = true;
    }
    changed();
  }
}

}  // namespace conclave::inline v1::internal
