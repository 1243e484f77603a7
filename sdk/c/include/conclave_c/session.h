// A lease kept alive: the life of a program, as the cluster sees it. Loss is final unless `reopen` is set.
#ifndef CONCLAVE_C_SESSION_H
#define CONCLAVE_C_SESSION_H

#include "conclave_c/client.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct conclave_session conclave_session;

typedef int32_t conclave_session_state_code;
enum {
  CONCLAVE_SESSION_LIVE = 0,
  CONCLAVE_SESSION_SUSPECT = 1,  // two thirds of the TTL passed without an answer; it may still recover
  CONCLAVE_SESSION_LOST = 2      // expired, revoked, closed or freed; final without `reopen`
};

typedef struct conclave_session_options {
  size_t struct_size;
  int64_t timeout_ms;  // of conclave_session_open
  conclave_stop* stop;
  int64_t ttl_s;  // 1 s to 1 day; the server may grant more
  // On a callback thread. Not for what must stop at once: that is conclave_lock_on_lost.
  void (*on_state)(conclave_session_state_code state, conclave_str why, void* user);
  void* user;
  // Not 0: after a loss, obtains a new lease in the background. on_state reports LOST, then LIVE. Locks and leaderships
  // of the lost lease stay lost; new acquisitions wait for the new lease.
  int64_t reopen;
} conclave_session_options;
#define CONCLAVE_SESSION_OPTIONS_INIT \
  { sizeof(conclave_session_options), -1, NULL, 10, NULL, NULL, 0 }

// Waits until the lease is granted.
CONCLAVE_API conclave_code conclave_session_open(conclave_client* client, const conclave_session_options* options,
                                                 conclave_session** session, conclave_error* error);
// Returns a second handle of the same session, whose locks, permits and claims end `max_hold_ms` after their grant, so
// that a thread that hangs cannot keep them. They are then lost and released, and their commits return
// CONCLAVE_ABORTED. `max_hold_ms` must be positive. The session counts as freed once both handles are.
CONCLAVE_API conclave_code conclave_session_with_max_hold(const conclave_session* session, int64_t max_hold_ms,
                                                          conclave_session** bounded, conclave_error* error);
CONCLAVE_API int conclave_session_held(const conclave_session* session);  // reads the clock: exact
CONCLAVE_API conclave_session_state_code conclave_session_state(const conclave_session* session);
CONCLAVE_API int64_t conclave_session_lease(const conclave_session* session);
CONCLAVE_API int64_t conclave_session_ttl_s(const conclave_session* session);  // as granted
// Blocks until the session is held; timeout -1 means no limit. CONCLAVE_ABORTED: lost, and it will not reopen.
CONCLAVE_API conclave_code conclave_session_wait_ready(conclave_session* session, int64_t timeout_ms,
                                                       conclave_error* error);

// Revokes the lease, waits, and tells.
CONCLAVE_API conclave_code conclave_session_close(conclave_session* session, int64_t timeout_ms, conclave_error* error);
// Stops the keepalives and leaves the keys: they go when the lease expires.
CONCLAVE_API void conclave_session_orphan(conclave_session* session);
// Ends its waits; on_state is not called afterwards. The lease is revoked in the background once the session's locks,
// leaderships and barrier places are freed too.
CONCLAVE_API void conclave_session_free(conclave_session* session);

#ifdef __cplusplus
}
#endif

#endif
