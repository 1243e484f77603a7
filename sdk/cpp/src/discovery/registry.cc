#include "conclave/registry.h"

#include <utility>

#include "client/calls/drivers.h"
#include "conclave/nonblocking.h"
#include "discovery/record.h"
#include "discovery/registry_core.h"
#include "discovery/validation.h"
#include "runtime/host.h"
#include "runtime/platform.h"
#include "runtime/random.h"

namespace conclave {
inline namespace v1 {

namespace {

constexpr std::chrono::milliseconds kEveryMin{10};

tl::unexpected<Error> bad(std::string why) { return fail(Code::kInvalidArgument, std::move(why)); }

std::string default_id() {
  const std::string id = internal::default_instance_id();
  return internal::valid_name(id) ? id : "host" + id;
}

Instance new_instance(const ServiceOptions& options) {
  const auto now = internal::platform().wall_time().time_since_epoch();
  return {.id = options.id,
          .service = options.service,
          .address = options.address,
          .port = options.port,
          .version = options.version,
          .zone = options.zone,
          .weight = options.weight,
          .metadata = options.metadata,
          .start = internal::random_hex(16),
          .started_ms = std::chrono::duration_cast<std::chrono::milliseconds>(now).count(),
          .tags = options.tags};
}

Status check(const ServiceOptions& options, const Instance& instance) {
  if (auto valid = internal::check_instance(instance); !valid) return valid;
  if (auto valid = internal::check_record_name("id", options.id); !valid) return valid;
  if (options.health.check) {
    if (options.health.every < kEveryMin)
      return bad("health.every: must be at least " + std::to_string(kEveryMin.count()) + " ms");
    if (options.health.timeout.count() <= 0) return bad("health.timeout: must be positive");
    if (options.health.fall < 1) return bad("health.fall: must be at least 1");
    if (options.health.rise < 1) return bad("health.rise: must be at least 1");
  }
  return {};
}

}  // namespace

class Registration::Impl {
 public:
  Impl(std::shared_ptr<internal::Handle> handle, std::shared_ptr<internal::RegistryCore> registry,
       internal::RegistrationPtr registration, std::size_t fixed_bytes)
      : handle_(std::move(handle)),
        registry(std::move(registry)),
        registration(std::move(registration)),
        fixed_bytes(fixed_bytes) {}
  ~Impl() { registry->forget(*registration); }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  internal::Core& core() const { return registration->core(); }

  internal::Task<Status> wait_ready(const CallOptions& call) const {
    return owning(registration, registration->wait_ready(internal::Limit::of(call)));
  }
  internal::Task<Status> set_weight(int weight, const CallOptions& call) const {
    return update(
        internal::check_weight(weight), [weight](Instance& record) { record.weight = weight; }, call);
  }
  internal::Task<Status> set_metadata(std::map<std::string, std::string> metadata, const CallOptions& call) const {
    Status valid = internal::check_metadata(metadata, fixed_bytes);
    return update(
        std::move(valid), [metadata = std::move(metadata)](Instance& record) { record.metadata = metadata; }, call);
  }
  internal::Task<Status> drain(DrainOptions options) const {
    return owning(registration, registration->drain(std::move(options)));
  }

 private:
  internal::Task<Status> update(Status valid, std::function<void(Instance&)> edit, const CallOptions& call) const {
    if (!valid) return internal::ready(std::move(valid));
    return owning(registration, registration->update(std::move(edit), internal::Limit(call, core().call_timeout())));
  }

  const std::shared_ptr<internal::Handle> handle_;  // ends last

 public:
  const std::shared_ptr<internal::RegistryCore> registry;
  const internal::RegistrationPtr registration;
  const std::size_t fixed_bytes;
};

Registration::Registration(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Registration::Registration(Registration&&) noexcept = default;
Registration& Registration::operator=(Registration&&) noexcept = default;
Registration::~Registration() = default;

const std::string& Registration::id() const { return impl_->registration->id(); }
RegistrationState Registration::state() const { return impl_->registration->state(); }

Status Registration::wait_ready(CallOptions call) const { return block(impl_->core(), impl_->wait_ready(call)); }

void nonblocking::wait_ready(const Registration& registration, const CallOptions& call, Completion<void> done) {
  const auto& impl = internal::Access::impl(registration);
  start(impl.core(), impl.wait_ready(call), std::move(done));
}

Status Registration::set_weight(int weight, CallOptions call) {
  return block(impl_->core(), impl_->set_weight(weight, call));
}

void nonblocking::set_weight(Registration& registration, int weight, const CallOptions& call, Completion<void> done) {
  const auto& impl = internal::Access::impl(registration);
  start(impl.core(), impl.set_weight(weight, call), std::move(done));
}

Status Registration::set_metadata(std::map<std::string, std::string> metadata, CallOptions call) {
  return block(impl_->core(), impl_->set_metadata(std::move(metadata), call));
}

void nonblocking::set_metadata(Registration& registration, std::map<std::string, std::string> metadata,
                               const CallOptions& call, Completion<void> done) {
  const auto& impl = internal::Access::impl(registration);
  start(impl.core(), impl.set_metadata(std::move(metadata), call), std::move(done));
}

Status Registration::drain(DrainOptions options) { return block(impl_->core(), impl_->drain(std::move(options))); }

// The task ends on the timer thread, which must not destroy the application's function. The handler therefore owns it.
void nonblocking::drain(Registration& registration, DrainOptions options, Completion<void> done) {
  auto idle = std::make_shared<std::function<bool()>>(std::exchange(options.idle, nullptr));
  if (*idle) {
    options.idle = [weak = std::weak_ptr(idle)] {
      const auto function = weak.lock();
      return function && (*function)();
    };
  }
  const auto& impl = internal::Access::impl(registration);
  const internal::RunsOn runs_on = done.runs_on();
  // `idle` may still be running on the queue, and must not outlast `done`.
  auto after_idle = [idle = std::move(idle), &queue = impl.core().completions(),
                     owned = std::make_shared<Completion<void>>(std::move(done))](Status status) mutable {
    const bool must_queue = *idle && internal::HandlerQueue::in_bypass();
    auto finish = [idle = std::move(idle), owned = std::move(owned), status = std::move(status)] {
      std::move (*owned)(status);
    };
    must_queue ? queue.push(std::move(finish)) : finish();
  };
  start(impl.core(), impl.drain(std::move(options)), Completion<void>(runs_on, std::move(after_idle)));
}

Status Registration::close(CallOptions call) {
  return drain({.grace = std::chrono::milliseconds::zero(), .call = std::move(call)});
}

class Registry::Impl {
 public:
  Impl(std::shared_ptr<internal::Handle> client, RegistryOptions given)
      : handle(std::move(client)),
        options(given),
        registry(std::make_shared<internal::RegistryCore>(handle->core(), options.ttl)) {
    if (handle->core()->closed()) return;  // add() tells
    closer_ = handle->core()->on_close([registry = registry] { registry->end("the client was closed"); },
                                       internal::Core::Closer::kRunsApplicationCode);  // the checks' destructors
  }
  ~Impl() {
    if (handle->core()->forked()) return;
    handle->core()->forget_close(closer_);
    registry->end("the registry was closed");
    registry->wait_for_checks();
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  const std::shared_ptr<internal::Handle> handle;
  const RegistryOptions options;
  const std::shared_ptr<internal::RegistryCore> registry;

 private:
  std::uint64_t closer_ = 0;
};

Registry::Registry(const Client& client, RegistryOptions options)
    : impl_(internal::make_homebound<Impl>(internal::Access::handle(client), options)) {}
Registry::Registry(Registry&&) noexcept = default;
Registry& Registry::operator=(Registry&&) noexcept = default;
Registry::~Registry() = default;

Result<Registration> Registry::add(ServiceOptions options) {
  if (auto checked = internal::check_ttl(impl_->options.ttl); !checked) return fail(std::move(checked.error()));
  if (options.id.empty()) options.id = default_id();
  Instance instance = new_instance(options);
  if (auto checked = check(options, instance); !checked) return fail(std::move(checked.error()));
  const std::size_t fixed_bytes = internal::fixed_bytes_of(instance);
  auto registration = impl_->registry->add(std::move(options), std::move(instance));
  if (!registration) return fail(std::move(registration.error()));
  return Registration(internal::make_homebound<Registration::Impl>(impl_->handle, impl_->registry,
                                                                   std::move(*registration), fixed_bytes));
}

Status Registry::close(CallOptions call) { return impl_->registry->close(call); }

}  // namespace v1
}  // namespace conclave
