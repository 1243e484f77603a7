#include "discovery/registration_core.h"

#include <algorithm>
#include <array>
#include <utility>

#include "client/calls/waits.h"
#include "discovery/record.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::milliseconds kIdlePoll{50};
constexpr const char* kChangeUnconfirmed = "timed out waiting for the cluster to confirm the registration change";

constexpr Gauge kRegistrations{"conclave_client_registrations", Gauge::Merge::kSum,
                               "This program's instances, by the state of their registration."};
constexpr Gauge kRegistrationHealth{"conclave_client_registration_health", Gauge::Merge::kSum,
                                    "This program's instances, by the result of their health check."};
constexpr std::array kStateLabels{"registering", "registered", "displaced", "draining"};  // as in RegistrationState

// Of two registrations of one ID. The text decides what the clock does not.
bool started_later(const Instance& a, const Instance& b) {
  return a.started_ms != b.started_ms ? a.started_ms > b.started_ms : a.start > b.start;
}

}  // namespace

std::shared_ptr<RegistrationCore> RegistrationCore::create(const std::shared_ptr<Core>& core,
                                                           std::weak_ptr<KeyKeeper> keeper, Instance record,
                                                           bool has_check, OnState on_state, OnStray on_stray) {
  std::string override_key = override_prefix(record.service) + record.id;
  auto self = std::make_shared<RegistrationCore>(core, std::move(keeper), std::move(record), has_check,
                                                 std::move(on_state), std::move(on_stray));
  self->own_override_ =
      std::make_shared<OwnOverride>(core, std::move(override_key),
                                    OwnOverride::Hooks{weak_call(self.get(), &RegistrationCore::on_override),
                                                       weak_call(self.get(), &RegistrationCore::wake_keeper)});
  self->measured_ = core->gauges().add(weak_call(self.get(), &RegistrationCore::measure));
  return self;
}

void RegistrationCore::measure(Readings& readings) const {
  const MutexGuard lock(mutex_);
  if (progress_.is_final()) return;
  const std::string service = label("service", record_.service) + ",";
  for (std::size_t i = 0; i < kStateLabels.size(); ++i)
    readings.add(kRegistrations, service + label("state", kStateLabels.at(i)),
                 i == std::to_underlying(progress_.state) ? 1 : 0);
  for (const HealthLevel level : {HealthLevel::kPassing, HealthLevel::kWarning, HealthLevel::kCritical})
    readings.add(kRegistrationHealth, service + label("health", to_string(level)),
                 health_known_ && record_.health.level == level ? 1 : 0);
}

RegistrationCore::RegistrationCore(std::shared_ptr<Core> core, std::weak_ptr<KeyKeeper> keeper, Instance record,
                                   bool has_check, OnState on_state, OnStray on_stray)
    : LeasedKey(record_key(record)),
      core_(std::move(core)),
      keeper_(std::move(keeper)),
      id_(record.id),
      on_stray_(std::move(on_stray)),
      record_(std::move(record)),
      health_known_(!has_check),
      on_state_(on_state ? std::make_shared<const OnState>(std::move(on_state)) : nullptr),
      callbacks_(core_->callback_queue("registration " + record_.service + "/" + id_)) {
  if (has_check) progress_.why = "waiting for the result of the first health check";
}

RegistrationCore::Progress RegistrationCore::progress() const {
  const MutexGuard lock(mutex_);
  return progress_;
}

RegistrationState RegistrationCore::state() const {
  if (core_->forked()) return RegistrationState::kGone;
  const MutexGuard lock(mutex_);
  return progress_.state;
}

bool RegistrationCore::is_leaving() const {
  const MutexGuard lock(mutex_);
  return removing_ || progress_.is_final();
}

Task<Status> RegistrationCore::wait_ready(Limit limit) {
  const auto decided = [this] { return state() != RegistrationState::kRegistering; };
  Status waited = co_await wait_until(*core_, changed_, decided, limit);
  const Progress now = progress();
  if (!waited) {
    waited.error().message = key() + " is not registered yet" + (now.why.empty() ? "" : ": " + now.why);
    co_return waited;
  }
  if (now.accepts_updates()) co_return Status();
  co_return fail(now.state == RegistrationState::kDisplaced ? Code::kAborted : Code::kFailedPrecondition, now.why);
}

Error RegistrationCore::update_error(const Progress& now) const {
  return {.code = now.state == RegistrationState::kDisplaced ? Code::kAborted : Code::kFailedPrecondition,
          .message = "cannot update " + key() + ": " + now.why};
}

Result<std::uint64_t> RegistrationCore::apply_update(const std::function<void(Instance&)>& edit) {
  const MutexGuard lock(mutex_);
  if (!progress_.accepts_updates()) return fail(update_error(progress_));
  edit(record_);
  return record_changed();
}

Task<Status> RegistrationCore::update(std::function<void(Instance&)> edit, Limit limit) {
  const auto version = apply_update(edit);
  if (!version) co_return fail(version.error());
  const auto decided = [this, &version] {
    const Progress now = progress();
    return now.stored_version >= *version || !now.accepts_updates();
  };
  const Status waited = co_await wait_until(*core_, changed_, decided, limit);
  const Progress now = progress();
  if (now.stored_version >= *version) co_return Status();
  Error error = waited ? update_error(now) : explain_timeout(waited.error(), kChangeUnconfirmed);
  if (!waited) error.message = key() + ": " + error.message + "; the update continues in the background";
  error.outcome = Outcome::kMayHaveHappened;
  co_return fail(std::move(error));
}

std::uint64_t RegistrationCore::begin_draining() {
  const MutexGuard lock(mutex_);
  mark_draining();
  set_state(RegistrationState::kDraining, "draining");
  return draining_since_;
}

Task<Status> RegistrationCore::drain(DrainOptions options) {
  const TimePoint grace_over = after(options.grace);
  const std::uint64_t marked = begin_draining();
  // The grace is of use only once others know, but a cluster that does not respond must not prolong it.
  const auto announced = [this, marked] { return is_absent() || progress().stored_version >= marked; };
  (void)co_await wait_until(*core_, changed_, announced, Limit(options.call, core_->call_timeout()).until(grace_over));
  co_await wait_for_idle(options, grace_over);

  begin_removal();
  const auto removed = [this] { return progress().is_final(); };
  const Status waited = co_await wait_until(*core_, changed_, removed, Limit(options.call, core_->call_timeout()));
  const Progress now = progress();
  if (waited) co_return now.displaced.empty() ? Status() : fail(Code::kAborted, now.displaced);
  Error error = explain_timeout(waited.error(), kChangeUnconfirmed);
  if (!now.reported.empty()) error.message += ": " + now.reported;
  error.message += "; it is removed in the background, or expires with its lease";
  error.outcome = Outcome::kMayHaveHappened;
  co_return fail(std::move(error));
}

Task<void> RegistrationCore::wait_for_idle(const DrainOptions& options, TimePoint grace_over) {
  const Limit grace(grace_over, options.call.stop);
  const auto absent = [this] { return is_absent(); };
  while (!absent() && !grace.stopped() && !grace.expired() && !core_->ended()) {
    TimePoint next_poll = kNever;
    if (options.idle) {
      const bool is_idle = co_await run_blocking_work(*core_, options.idle, grace);
      if (is_idle) co_return;
      next_poll = after(kIdlePoll);
    }
    (void)co_await wait_until(*core_, changed_, absent, grace.until(next_poll));
  }
}

bool RegistrationCore::is_absent() const {
  const MutexGuard lock(mutex_);
  return !may_exist() || progress_.is_final() || !progress_.displaced.empty();
}

void RegistrationCore::begin_removal() {
  const MutexGuard lock(mutex_);
  removing_ = true;
  wake_keeper();
}

void RegistrationCore::set_health(Health health) {
  const MutexGuard lock(mutex_);
  record_.health = std::move(health);
  if (!std::exchange(health_known_, true) && progress_.accepts_updates()) progress_.why.clear();
  record_changed();
}

void RegistrationCore::forget() {
  begin_removal();
  std::shared_ptr<const OnState> on_state;
  std::unique_ptr<CallbackQueue> callbacks;  // its destructor waits for a running callback
  const MutexGuard lock(mutex_);
  on_state.swap(on_state_);
  callbacks.swap(callbacks_);
}

void RegistrationCore::abandon(const std::string& why) {
  const MutexGuard lock(mutex_);
  set_state(RegistrationState::kGone, why);
}

LeasedKey::Plan RegistrationCore::plan() {
  const MutexGuard lock(mutex_);
  if (removing_) return {.goal = Goal::kRemove, .version = version_};
  if (!health_known_) return {.goal = Goal::kWait, .version = version_};
  if (record_.draining) return {.goal = Goal::kUpdate, .version = version_};
  return {.goal = Goal::kStore, .version = version_, .prepare_at = own_override_->read_at()};
}

LeasedKey::Value RegistrationCore::value() {
  const MutexGuard lock(mutex_);
  return {encode_record(record_, override_), version_};
}

// Views take the deletion of a record that is not draining for an expiry.
std::optional<LeasedKey::Value> RegistrationCore::last_value() {
  const MutexGuard lock(mutex_);
  mark_draining();
  if (progress_.stored_version >= draining_since_) return std::nullopt;
  return Value{encode_record(record_, override_), version_};
}

// Without permission for the override, the registration keeps the copy that a ServiceAdmin has put into the record.
void RegistrationCore::on_found(const KeyValue& kv) {
  if (own_override_->denied() && decode_record(kv.key, kv.value)) on_override(override_copy(kv.value));
}

// A first registration takes the ID over. Later on, a newer instance keeps it for as long as its record exists.
LeasedKey::Yield RegistrationCore::yields_to(const KeyValue& other) {
  const auto theirs = decode_record(other.key, other.value);
  const MutexGuard lock(mutex_);
  if (!theirs || progress_.stored_version == 0 || !started_later(*theirs, record_)) {
    end_displacement();
    return Yield::kNo;
  }
  progress_.displaced = "a newer instance took the id " + id_ + ": " + theirs->host_port() + ", start " + theirs->start;
  if (!record_.draining) set_state(RegistrationState::kDisplaced, progress_.displaced);
  changed_.notify();
  return Yield::kWhileTaken;
}

void RegistrationCore::end_displacement() {
  if (progress_.state != RegistrationState::kDisplaced) return;
  progress_.displaced.clear();
  set_state(RegistrationState::kRegistering, "the newer instance is gone; registering again");
}

void RegistrationCore::on_stored(std::uint64_t version) {
  const MutexGuard lock(mutex_);
  end_displacement();  // a restore can bring the own record back
  progress_.stored_version = version;
  progress_.reported.clear();
  if (progress_.state == RegistrationState::kRegistering && !record_.draining)
    set_state(RegistrationState::kRegistered, "registered");
  changed_.notify();
}

void RegistrationCore::on_lost(Loss loss, const std::string& why) {
  if (loss == Loss::kLease) own_override_->unfollow();  // its watch may lag after the same fault
  const MutexGuard lock(mutex_);
  if (progress_.state == RegistrationState::kRegistered)
    set_state(RegistrationState::kRegistering, why + "; registering again");
  if (loss == Loss::kKey) end_displacement();
  changed_.notify();
}

void RegistrationCore::on_error(const Error& error) {
  const MutexGuard lock(mutex_);
  if (progress_.is_final() || progress_.state == RegistrationState::kDisplaced) return;
  progress_.why = to_string(error);
  if (!cluster_refused(error) || std::exchange(progress_.reported, error.message) == error.message) return;
  const char* const action = record_.draining ? ": cannot deregister" : ": cannot register";
  core_->log(LogLevel::kWarning, key() + action + ", retrying: " + progress_.why);
  if (progress_.state != RegistrationState::kRegistered) notify_application();
}

void RegistrationCore::on_end(End end) {
  own_override_->unfollow();
  std::optional<Instance> stray;
  {
    const MutexGuard lock(mutex_);
    set_state(RegistrationState::kGone, "removed");
    if (end == End::kRemovedForNow) stray = record_;
  }
  if (stray) on_stray_(*stray);
}

void RegistrationCore::on_override(const std::string& value) {
  const MutexGuard lock(mutex_);
  const std::string before = std::exchange(override_, value);
  if (before != value && encode_record(record_, value) != encode_record(record_, before)) record_changed();
}

std::uint64_t RegistrationCore::record_changed() {
  wake_keeper();
  return ++version_;
}

void RegistrationCore::mark_draining() {
  if (!std::exchange(record_.draining, true)) draining_since_ = record_changed();
}

// A final state stays.
void RegistrationCore::set_state(RegistrationState state, const std::string& why) {
  if (progress_.is_final()) return;
  progress_.why = why;
  if (std::exchange(progress_.state, state) != state) notify_application();
  changed_.notify();
}

void RegistrationCore::notify_application() {
  if (on_state_)
    callbacks_->post([on_state = on_state_, state = progress_.state, why = progress_.why] { (*on_state)(state, why); });
}

void RegistrationCore::wake_keeper() const {
  if (const auto keeper = keeper_.lock()) keeper->wake();
}

}  // namespace conclave::inline v1::internal
