#include "conclave_c/barrier.h"

#include "conclave/barrier.h"
#include "handles.h"
#include "start.h"

using namespace conclave::c;
using conclave::Barrier;
using conclave::fail;
using conclave::Status;

struct conclave_presence {
  conclave::Presence presence;
};

namespace {

conclave_presence* new_presence(conclave::Presence presence) { return new conclave_presence{std::move(presence)}; }

}  // namespace

conclave_code conclave_barrier_hold(conclave_client* client, conclave_str name, int64_t lease, int64_t timeout_ms,
                                    conclave_error* error) {
  return guarded({{"client", client}}, error, [&]() -> Status {
    return Barrier(client->client, text(name)).hold({.lease = conclave::LeaseId{lease}, .call = call_of(timeout_ms)});
  });
}

conclave_code conclave_barrier_release(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                       conclave_error* error) {
  return guarded({{"client", client}}, error,
                 [&]() -> Status { return Barrier(client->client, text(name)).release(call_of(timeout_ms)); });
}

conclave_code conclave_barrier_wait(conclave_client* client, conclave_str name, int64_t timeout_ms, conclave_stop* stop,
                                    conclave_error* error) {
  return guarded({{"client", client}}, error,
                 [&]() -> Status { return Barrier(client->client, text(name)).wait(call_of(timeout_ms, stop)); });
}

conclave_code conclave_double_barrier_enter(conclave_session* session, conclave_str name, int32_t count,
                                            int64_t timeout_ms, conclave_stop* stop, conclave_presence** presence,
                                            conclave_error* error) {
  if (presence != nullptr) *presence = nullptr;
  return guarded({{"session", session}, {"presence", presence}}, error, [&]() -> Status {
    const conclave::DoubleBarrier barrier(session->session, text(name), count);
    auto inside = barrier.enter(call_of(timeout_ms, stop));
    if (!inside) return fail(std::move(inside.error()));
    *presence = new_presence(std::move(*inside));
    return {};
  });
}

int conclave_presence_held(const conclave_presence* presence) {
  return presence != nullptr && presence->presence.held();
}

conclave_code conclave_presence_leave(conclave_presence* presence, int64_t timeout_ms, conclave_stop* stop,
                                      conclave_error* error) {
  return guarded({{"presence", presence}}, error,
                 [&]() -> Status { return presence->presence.leave(call_of(timeout_ms, stop)); });
}

void conclave_presence_free(conclave_presence* presence) { delete presence; }

conclave_code conclave_barrier_hold_start(conclave_client* client, conclave_str name, int64_t lease, int64_t timeout_ms,
                                          conclave_stop* stop, conclave_done done, void* user, conclave_error* error) {
  return start({{"client", client}}, done, error, [&] {
    conclave::nonblocking::hold(Barrier(client->client, text(name)),
                                {.lease = conclave::LeaseId{lease}, .call = call_of(timeout_ms, stop)},
                                handler(done, user));
  });
}

conclave_code conclave_barrier_release_start(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                             conclave_stop* stop, conclave_done done, void* user,
                                             conclave_error* error) {
  return start({{"client", client}}, done, error, [&] {
    conclave::nonblocking::release(Barrier(client->client, text(name)), call_of(timeout_ms, stop), handler(done, user));
  });
}

conclave_code conclave_barrier_wait_start(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                          conclave_stop* stop, conclave_done done, void* user, conclave_error* error) {
  return start({{"client", client}}, done, error, [&] {
    conclave::nonblocking::wait(Barrier(client->client, text(name)), call_of(timeout_ms, stop), handler(done, user));
  });
}

conclave_code conclave_double_barrier_enter_start(conclave_session* session, conclave_str name, int32_t count,
                                                  int64_t timeout_ms, conclave_stop* stop, conclave_presence_done done,
                                                  void* user, conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::enter(conclave::DoubleBarrier(session->session, text(name), count),
                                 call_of(timeout_ms, stop), handler(done, user, new_presence));
  });
}

conclave_code conclave_presence_leave_start(conclave_presence* presence, int64_t timeout_ms, conclave_stop* stop,
                                            conclave_done done, void* user, conclave_error* error) {
  return start({{"presence", presence}}, done, error, [&] {
    conclave::nonblocking::leave(presence->presence, call_of(timeout_ms, stop), handler(done, user));
  });
}
