#include "conclave_c/counter.h"

#include "conclave/counter.h"
#include "handles.h"
#include "start.h"

using namespace conclave::c;
using conclave::Counter;
using conclave::fail;
using conclave::Status;

conclave_code conclave_counter_add(conclave_client* client, conclave_str name, int64_t delta, int64_t timeout_ms,
                                   int64_t* value, conclave_error* error) {
  return guarded({{"client", client}}, error, [&]() -> Status {
    auto now = Counter(client->client, text(name)).add(delta, call_of(timeout_ms));
    if (!now) return fail(std::move(now.error()));
    if (value != nullptr) *value = *now;
    return {};
  });
}

conclave_code conclave_counter_value(conclave_client* client, conclave_str name, int64_t timeout_ms, int64_t* value,
                                     conclave_error* error) {
  return guarded({{"client", client}, {"value", value}}, error, [&]() -> Status {
    auto now = Counter(client->client, text(name)).value(call_of(timeout_ms));
    if (!now) return fail(std::move(now.error()));
    *value = *now;
    return {};
  });
}

conclave_code conclave_counter_add_start(conclave_client* client, conclave_str name, int64_t delta, int64_t timeout_ms,
                                         conclave_stop* stop, conclave_counter_done done, void* user,
                                         conclave_error* error) {
  return start({{"client", client}}, done, error, [&] {
    conclave::nonblocking::add(Counter(client->client, text(name)), delta, call_of(timeout_ms, stop),
                               handler(done, user, std::identity()));
  });
}
