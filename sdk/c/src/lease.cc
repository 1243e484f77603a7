#include "conclave_c/lease.h"

#include "binding.h"
#include "conclave/lease.h"
#include "handles.h"
#include "start.h"

using namespace conclave::c;
using conclave::fail;
using conclave::LeaseId;
using conclave::Status;

namespace {

void set_output(int64_t* output, int64_t value) {
  if (output != nullptr) *output = value;
}

// Returns a handler that passes the fields of `as_lease(value)` to `done`.
template <class AsLease>
auto lease_handler(conclave_lease_done done, void* user, AsLease as_lease) {
  return [done, user, as_lease](const auto& result) -> void {
    conclave_error error;
    result ? succeeded(&error) : failed(result.error(), &error);
    const conclave::Lease lease = result ? as_lease(*result) : conclave::Lease();
    done(number(lease.id), lease.ttl.count(), &error, user);
  };
}

}  // namespace

conclave_code conclave_lease_grant(conclave_client* client, int64_t ttl_s, int64_t timeout_ms, conclave_stop* stop,
                                   int64_t* lease, int64_t* granted_ttl_s, conclave_error* error) {
  set_output(lease, 0);
  set_output(granted_ttl_s, 0);
  return guarded({{"client", client}}, error, [&]() -> Status {
    const auto granted = grant_lease(client->client, std::chrono::seconds(ttl_s), call_of(timeout_ms, stop));
    if (!granted) return fail(granted.error());
    set_output(lease, number(granted->id));
    set_output(granted_ttl_s, granted->ttl.count());
    return {};
  });
}

conclave_code conclave_lease_keep_alive(conclave_client* client, int64_t lease, int64_t timeout_ms, conclave_stop* stop,
                                        int64_t* granted_ttl_s, conclave_error* error) {
  set_output(granted_ttl_s, 0);
  return guarded({{"client", client}}, error, [&]() -> Status {
    const auto ttl = keep_lease_alive(client->client, LeaseId{lease}, call_of(timeout_ms, stop));
    if (!ttl) return fail(ttl.error());
    set_output(granted_ttl_s, ttl->count());
    return {};
  });
}

conclave_code conclave_lease_time_to_live(conclave_client* client, int64_t lease, int64_t timeout_ms,
                                          conclave_stop* stop, int64_t* remaining_s, int64_t* granted_ttl_s,
                                          conclave_strings** keys, conclave_error* error) {
  set_output(remaining_s, 0);
  set_output(granted_ttl_s, 0);
  if (keys != nullptr) *keys = nullptr;
  return guarded({{"client", client}}, error, [&]() -> Status {
    auto info = lease_time_to_live(client->client, LeaseId{lease},
                                   {.keys = keys != nullptr, .call = call_of(timeout_ms, stop)});
    if (!info) return fail(std::move(info.error()));
    set_output(remaining_s, info->remaining.count());
    set_output(granted_ttl_s, info->ttl.count());
    if (keys != nullptr) *keys = new conclave_strings{std::move(info->keys)};
    return {};
  });
}

conclave_code conclave_lease_revoke(conclave_client* client, int64_t lease, int64_t timeout_ms, conclave_stop* stop,
                                    conclave_error* error) {
  return guarded({{"client", client}}, error,
                 [&]() -> Status { return revoke_lease(client->client, LeaseId{lease}, call_of(timeout_ms, stop)); });
}

conclave_code conclave_put_with_ttl(conclave_client* client, conclave_str key, conclave_str value, int64_t ttl_s,
                                    const conclave_put_options* options, int64_t* lease, conclave_kv_result** result,
                                    conclave_error* error) {
  set_output(lease, 0);
  if (result != nullptr) *result = nullptr;
  return guarded({{"client", client}}, error, [&]() -> Status {
    auto put = put_from(options);
    if (!put) return fail(std::move(put.error()));
    auto stored = put_with_ttl(client->client, view(key), view(value), std::chrono::seconds(ttl_s), std::move(*put));
    if (!stored) return fail(std::move(stored.error()));
    set_output(lease, number(stored->lease.id));
    if (result != nullptr)
      *result = result_of(conclave::PutResult{.revision = stored->revision, .previous = std::move(stored->previous)})
                    .release();
    return {};
  });
}

conclave_code conclave_lease_grant_start(conclave_client* client, int64_t ttl_s, int64_t timeout_ms,
                                         conclave_stop* stop, conclave_lease_done done, void* user,
                                         conclave_error* error) {
  return start({{"client", client}}, done, error, [&] {
    conclave::nonblocking::grant_lease(client->client, std::chrono::seconds(ttl_s), call_of(timeout_ms, stop),
                                       lease_handler(done, user, std::identity()));
  });
}

conclave_code conclave_lease_keep_alive_start(conclave_client* client, int64_t lease, int64_t timeout_ms,
                                              conclave_stop* stop, conclave_lease_done done, void* user,
                                              conclave_error* error) {
  return start({{"client", client}}, done, error, [&] {
    const auto granted = [lease](std::chrono::seconds ttl) { return conclave::Lease{LeaseId{lease}, ttl}; };
    conclave::nonblocking::keep_lease_alive(client->client, LeaseId{lease}, call_of(timeout_ms, stop),
                                            lease_handler(done, user, granted));
  });
}

conclave_code conclave_lease_time_to_live_start(conclave_client* client, int64_t lease, int64_t timeout_ms,
                                                conclave_stop* stop, conclave_lease_done done, void* user,
                                                conclave_error* error) {
  return start({{"client", client}}, done, error, [&] {
    const auto remaining = [lease](const conclave::LeaseInfo& info) {
      return conclave::Lease{LeaseId{lease}, info.remaining};
    };
    conclave::nonblocking::lease_time_to_live(client->client, LeaseId{lease}, {.call = call_of(timeout_ms, stop)},
                                              lease_handler(done, user, remaining));
  });
}

conclave_code conclave_lease_revoke_start(conclave_client* client, int64_t lease, int64_t timeout_ms,
                                          conclave_stop* stop, conclave_done done, void* user, conclave_error* error) {
  return start({{"client", client}}, done, error, [&] {
    conclave::nonblocking::revoke_lease(client->client, LeaseId{lease}, call_of(timeout_ms, stop), handler(done, user));
  });
}
