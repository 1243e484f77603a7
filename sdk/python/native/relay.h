// C SDK callbacks that forward their arguments to a Python thread (conclave_sdk/_relay.py); call.h gives the reason.
// Their `user` is a relay. Comments give the rows (rows.h) of each request.
#pragma once

#include "call.h"
#include "conclave_c/config.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct conclave_relay conclave_relay;

enum {
  CONCLAVE_RELAY_VALIDATE = 1,
  CONCLAVE_RELAY_CHANGED = 2,
  CONCLAVE_RELAY_OPENED = 3,
  CONCLAVE_RELAY_REJECTED = 4
};

// Returns a relay whose callbacks wait that long for a response. The caller frees it after the handle that uses it.
CONCLAVE_API conclave_relay* conclave_relay_new(int64_t timeout_ms);
CONCLAVE_API void conclave_relay_free(conclave_relay* relay);
// Makes current and future callbacks fail at once.
CONCLAVE_API void conclave_relay_stop(conclave_relay* relay);
// Completes the call with the next request, or without rows once the relay is stopped. One call at a time.
CONCLAVE_API void conclave_relay_receive(conclave_relay* relay, conclave_call* call);
// Responds to the request that was received last.
CONCLAVE_API void conclave_relay_respond(conclave_relay* relay, int status, conclave_str reason);

// A client may call back after it has been freed, so its callbacks go to one relay per process, which is never freed.
// Their `user` is a number. Call this before opening a client, also in a forked child.
CONCLAVE_API void conclave_relay_serve_clients(conclave_relay* relay);

// The next three wait for no response.
// (level) with the line as its value. Lines accumulate up to a limit; further ones are counted in a warning.
CONCLAVE_API void conclave_relay_log(conclave_log_level level, conclave_str line, void* user);
// (state, user) with the reason as its value, among the lines. `user` must not be 0.
CONCLAVE_API void conclave_relay_state(conclave_connection_state state, conclave_str why, void* user);
// (CONCLAVE_RELAY_CHANGED), once for all changes since the last request.
CONCLAVE_API void conclave_relay_instances(const conclave_instances* now, void* user);

// (CONCLAVE_RELAY_VALIDATE), then the names and values.
CONCLAVE_API int conclave_relay_validate(const conclave_config_set* set, char* reason, size_t reason_size, void* user);
// (CONCLAVE_RELAY_CHANGED).
CONCLAVE_API void conclave_relay_changed(const conclave_config_set* before, const conclave_config_set* now, void* user);
// (CONCLAVE_RELAY_REJECTED), then (code) with the message as its value.
CONCLAVE_API void conclave_relay_rejected(int64_t revision, const conclave_error* why, void* user);
// (CONCLAVE_RELAY_OPENED). Python calls it when conclave_config_open has returned.
CONCLAVE_API void conclave_relay_opened(conclave_relay* relay);
// One empty row. After the timeout, this and later checks are critical until Python has responded.
CONCLAVE_API conclave_health conclave_relay_check(char* reason, size_t reason_size, void* user);

#ifdef __cplusplus
}
#endif
