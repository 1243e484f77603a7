#include "conclave_c/registry.h"

#include "binding.h"
#include "conclave/registry.h"
#include "handles.h"
#include "start.h"

using namespace conclave::c;
using conclave::fail;
using conclave::Status;

struct conclave_registration {
  conclave::Registry registry;
  std::function<bool()> idle;
  conclave::Registration registration;  // goes before its registry
};

namespace {

static_assert(static_cast<int>(conclave::HealthLevel::kCritical) == CONCLAVE_HEALTH_CRITICAL);
static_assert(static_cast<int>(conclave::RegistrationState::kGone) == CONCLAVE_GONE);

constexpr std::int64_t kPortMax = 65535;
constexpr std::int64_t kWeightMax = 65535;

Status check_weight(std::int64_t weight) {
  if (weight < 0 || weight > kWeightMax) return fail(conclave::Code::kInvalidArgument, "weight: must be 0 to 65535");
  return {};
}

conclave::DrainOptions drain_options(const conclave_registration& registration, std::int64_t grace_ms,
                                     const conclave_stop* stop) {
  conclave::DrainOptions drain{.idle = registration.idle, .call = call_of(-1, stop)};
  if (grace_ms != -1) drain.grace = std::chrono::milliseconds(grace_ms);
  return drain;
}

// A level that is none counts as critical, as an exception does.
std::function<conclave::Health()> check_of(const conclave_service_options& options) {
  if (options.check == nullptr) return nullptr;
  return [check = options.check, user = options.user] {
    char reason[kReasonSize] = {};
    const conclave_health level = check(reason, sizeof reason, user);
    auto known = enum_of(level, conclave::HealthLevel::kCritical, "health");
    if (!known) return conclave::Health::critical(known.error().message);
    return conclave::Health{*known, reason_of(reason)};
  };
}

conclave::Result<conclave::ServiceOptions> service_from(const conclave_service_options& given) {
  if (given.port < 0 || given.port > kPortMax)
    return fail(conclave::Code::kInvalidArgument, "port: " + std::to_string(given.port));
  if (auto valid = check_weight(given.weight); !valid) return fail(std::move(valid.error()));
  auto metadata = map_of(given.metadata, given.metadata_count, "metadata");
  if (!metadata) return fail(std::move(metadata.error()));
  conclave::ServiceOptions service{.service = text(given.service),
                                   .id = text(given.id),
                                   .address = text(given.address),
                                   .port = static_cast<std::uint16_t>(given.port),
                                   .version = text(given.version),
                                   .zone = text(given.zone),
                                   .weight = static_cast<int>(given.weight),
                                   .health = {.check = check_of(given),
                                              .every = std::chrono::milliseconds(given.check_every_ms),
                                              .fall = given.fall,
                                              .rise = given.rise}};
  if (given.check_timeout_ms != 0 && given.check_timeout_ms != -1)
    service.health.timeout = std::chrono::milliseconds(given.check_timeout_ms);
  service.metadata = std::move(*metadata);
  auto tags = texts_of(given.tags, given.tags_count, "tags");
  if (!tags) return fail(std::move(tags.error()));
  service.tags = std::move(*tags);
  if (given.on_state != nullptr) {
    service.on_state = [call = given.on_state, user = given.user](conclave::RegistrationState state,
                                                                  const std::string& why) {
      call(static_cast<conclave_registration_state_code>(state), borrow(std::string_view(why)), user);
    };
  }
  return service;
}

}  // namespace

conclave_code conclave_register(conclave_client* client, const conclave_service_options* options,
                                conclave_registration** registration, conclave_error* error) {
  if (registration != nullptr) *registration = nullptr;
  return guarded({{"client", client}, {"options", options}, {"registration", registration}}, error, [&]() -> Status {
    auto read =
        options_of<conclave_service_options>(options, CONCLAVE_SERVICE_OPTIONS_INIT, "conclave_service_options");
    if (!read) return fail(std::move(read.error()));
    auto service = service_from(*read);
    if (!service) return fail(std::move(service.error()));
    conclave::Registry registry(client->client, {.ttl = std::chrono::seconds(read->ttl_s)});
    auto added = registry.add(std::move(*service));
    if (!added) return fail(std::move(added.error()));
    std::function<bool()> idle;
    if (read->idle != nullptr) idle = [ask = read->idle, user = read->user] { return ask(user) != 0; };
    *registration = new conclave_registration{std::move(registry), std::move(idle), std::move(*added)};
    return {};
  });
}

conclave_str conclave_registration_id(const conclave_registration* registration) {
  return registration != nullptr ? borrow(std::string_view(registration->registration.id())) : conclave_str{};
}
conclave_registration_state_code conclave_registration_state(const conclave_registration* registration) {
  return registration != nullptr ? static_cast<conclave_registration_state_code>(registration->registration.state())
                                 : CONCLAVE_GONE;
}

conclave_code conclave_registration_wait_ready(conclave_registration* registration, int64_t timeout_ms,
                                               conclave_error* error) {
  return guarded({{"registration", registration}}, error,
                 [&]() -> Status { return registration->registration.wait_ready(call_of(timeout_ms)); });
}

conclave_code conclave_registration_set_weight(conclave_registration* registration, int64_t weight, int64_t timeout_ms,
                                               conclave_error* error) {
  return guarded({{"registration", registration}}, error, [&]() -> Status {
    if (auto valid = check_weight(weight); !valid) return valid;
    return registration->registration.set_weight(static_cast<int>(weight), call_of(timeout_ms));
  });
}

conclave_code conclave_registration_set_metadata(conclave_registration* registration, const conclave_pair* metadata,
                                                 size_t metadata_count, int64_t timeout_ms, conclave_error* error) {
  return guarded({{"registration", registration}}, error, [&]() -> Status {
    auto entries = map_of(metadata, metadata_count, "metadata");
    if (!entries) return fail(std::move(entries.error()));
    return registration->registration.set_metadata(std::move(*entries), call_of(timeout_ms));
  });
}

conclave_code conclave_registration_drain(conclave_registration* registration, int64_t grace_ms,
                                          conclave_error* error) {
  return guarded({{"registration", registration}}, error, [&]() -> Status {
    return registration->registration.drain(drain_options(*registration, grace_ms, nullptr));
  });
}

conclave_code conclave_registration_close(conclave_registration* registration, int64_t timeout_ms,
                                          conclave_error* error) {
  return guarded({{"registration", registration}}, error,
                 [&]() -> Status { return registration->registry.close(call_of(timeout_ms)); });
}

void conclave_registration_free(conclave_registration* registration) { delete registration; }

conclave_code conclave_registration_wait_ready_start(conclave_registration* registration, int64_t timeout_ms,
                                                     conclave_stop* stop, conclave_done done, void* user,
                                                     conclave_error* error) {
  return start({{"registration", registration}}, done, error, [&] {
    conclave::nonblocking::wait_ready(registration->registration, call_of(timeout_ms, stop), handler(done, user));
  });
}

conclave_code conclave_registration_set_weight_start(conclave_registration* registration, int64_t weight,
                                                     int64_t timeout_ms, conclave_stop* stop, conclave_done done,
                                                     void* user, conclave_error* error) {
  return start({{"registration", registration}}, done, error, [&]() -> Status {
    if (auto valid = check_weight(weight); !valid) return valid;
    conclave::nonblocking::set_weight(registration->registration, static_cast<int>(weight), call_of(timeout_ms, stop),
                                      handler(done, user));
    return {};
  });
}

conclave_code conclave_registration_set_metadata_start(conclave_registration* registration,
                                                       const conclave_pair* metadata, size_t metadata_count,
                                                       int64_t timeout_ms, conclave_stop* stop, conclave_done done,
                                                       void* user, conclave_error* error) {
  return start({{"registration", registration}}, done, error, [&]() -> Status {
    auto entries = map_of(metadata, metadata_count, "metadata");
    if (!entries) return fail(std::move(entries.error()));
    conclave::nonblocking::set_metadata(registration->registration, std::move(*entries), call_of(timeout_ms, stop),
                                        handler(done, user));
    return {};
  });
}

conclave_code conclave_registration_drain_start(conclave_registration* registration, int64_t grace_ms,
                                                conclave_stop* stop, conclave_done done, void* user,
                                                conclave_error* error) {
  return start({{"registration", registration}}, done, error, [&] {
    conclave::nonblocking::drain(registration->registration, drain_options(*registration, grace_ms, stop),
                                 handler(done, user));
  });
}
