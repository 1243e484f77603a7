#include "discovery/registry_core.h"

#include <utility>

#include "client/own_permissions.h"
#include "discovery/record.h"
#include "runtime/blocking.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kRegistrationsMax = 1000;
constexpr std::size_t kStrayGuardsMax = 1000;

// Precedes the first write, so that a drained instance never publishes its Addr. A single new instance saves
// this round trip, unless it turns out to have an override.
Task<std::vector<Status>> read_overrides(Core& core, const std::shared_ptr<ReadPermissions>& permissions,
                                         const KeyKeeper::Keys& keys, OpBatcher& batcher, std::stop_token stop) {
  const auto override_of = [&keys](std::size_t i) -> OwnOverride& {
    return static_cast<RegistrationCore&>(*keys[i]).own_override();
  };
  std::vector<std::size_t> reading;
  std::vector<Op> reads;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (keys[i]->plan().prepare_at > BootClock::now()) continue;
    OwnOverride& own = override_of(i);
    const bool forbidden = co_await permissions->forbid(core, own.key(), stop);
    if (forbidden) {
      own.on_forbidden();
    } else if (keys.size() > 1 || !own.assume_missing()) {
      reading.push_back(i);
      reads.push_back(op::get(own.key()));
    }
  }
  const std::uint64_t epoch = core.history().epoch();
  const auto found = co_await batcher.run(reads, stop);
  std::vector<Status> results(keys.size());
  for (std::size_t i = 0; i < reading.size(); ++i)
    results[reading[i]] = override_of(reading[i]).on_read(found[i], epoch);
  co_return results;
}

}  // namespace

RegistryCore::RegistryCore(std::shared_ptr<Core> core, std::chrono::seconds ttl)
    : core_(std::move(core)), ttl_(ttl), health_(std::make_shared<HealthChecker>(core_)) {}

Status RegistryCore::check_room(const std::string& key) {
  if (ended_) return fail(Code::kFailedPrecondition, "the registry is closed");
  std::erase_if(registrations_, [](const RegistrationPtr& one) { return one->state() == RegistrationState::kGone; });
  if (registrations_.size() >= kRegistrationsMax)
    return fail(Code::kResourceExhausted,
                "at most " + std::to_string(kRegistrationsMax) + " registrations are allowed in one registry");
  for (const RegistrationPtr& other : registrations_) {
    if (other->key() != key) continue;
    if (other->state() == RegistrationState::kDisplaced) other->begin_removal();  // the new one replaces it
    if (!other->is_leaving()) return fail(Code::kInvalidArgument, key + " is registered by this registry already");
  }
  return {};
}

Result<RegistrationPtr> RegistryCore::add(ServiceOptions options, Instance instance) {
  if (core_->closed()) return fail(core_->why_closed());
  RegistrationPtr registration;  // after an error, its callback is destroyed without the mutex
  const MutexGuard lock(mutex_);
  if (auto room = check_room(record_key(instance)); !room) return fail(std::move(room.error()));
  if (!keeper_) {
    keeper_ = KeyKeeper::start(
        core_, {.owner = "the registry",
                .lease = {.ttl = ttl_},
                .prepare = std::bind_front(read_overrides, std::ref(*core_), std::make_shared<ReadPermissions>())});
  }
  const bool has_check = options.health.check != nullptr;
  registration = RegistrationCore::create(core_, keeper_, std::move(instance), has_check, std::move(options.on_state),
                                          weak_call(this, &RegistryCore::guard_against_stray));
  if (auto checked = has_check ? health_->add(registration, options.health) : Status(); !checked)
    return fail(std::move(checked.error()));
  registrations_.push_back(registration);
  keeper_->add(registration);
  return registration;
}

void RegistryCore::forget(RegistrationCore& registration) {
  registration.forget();
  health_->remove(registration);
}

void RegistryCore::guard_against_stray(const Instance& record) {
  const MutexGuard lock(mutex_);
  if (ended_) return;
  stray_guards_.push_back(std::make_unique<StrayRecordGuard>(core_, record));
  if (stray_guards_.size() > kStrayGuardsMax) stray_guards_.pop_front();
}

void RegistryCore::end(const std::string& why) {
  {
    const MutexGuard lock(mutex_);
    if (std::exchange(ended_, true)) return;
    for (const RegistrationPtr& registration : std::exchange(registrations_, {})) registration->abandon(why);
    stray_guards_.clear();
    if (keeper_) keeper_->end();
  }
  health_->end();
}

Status RegistryCore::close(const CallOptions& call) {
  if (core_->closed()) return fail(core_->why_closed());
  const Limit limit(call, core_->call_timeout());
  const auto self = shared_from_this();  // end() may destroy a health check that owns the registry
  end("the registry was closed");
  std::shared_ptr<KeyKeeper> keeper;
  {
    const MutexGuard lock(mutex_);
    keeper = keeper_;
  }
  const Status revoked = keeper ? run_blocking(keeper->wait_until_revoked(limit)) : Status();
  const Status joined = health_->join(limit);
  return revoked ? joined : revoked;
}

void RegistryCore::wait_for_checks() { (void)health_->join(Limit()); }

}  // namespace conclave::inline v1::internal
