// Two ways to wait for each other. A barrier: many wait while somebody holds it. A double barrier: a number of sessions
// begin together and end together. Same keys as etcd's Go client (recipes.Barrier, recipes.DoubleBarrier).
#ifndef CONCLAVE_C_BARRIER_H
#define CONCLAVE_C_BARRIER_H

#include "conclave_c/client.h"
#include "conclave_c/session.h"

#ifdef __cplusplus
extern "C" {
#endif

// `lease` (conclave_session_lease): the barrier goes when the lease does; 0: it stays until it is released.
// CONCLAVE_ALREADY_EXISTS: it is held.
CONCLAVE_API conclave_code conclave_barrier_hold(conclave_client* client, conclave_str name, int64_t lease,
                                                 int64_t timeout_ms, conclave_error* error);
// Whoever holds it; success, too, if nobody does.
CONCLAVE_API conclave_code conclave_barrier_release(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                                    conclave_error* error);
// Until nobody holds it, with timeout -1 without limit. `stop` may be NULL.
CONCLAVE_API conclave_code conclave_barrier_wait(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                                 conclave_stop* stop, conclave_error* error);

// One of those inside a double barrier.
typedef struct conclave_presence conclave_presence;

// Waits until `count` have come, with timeout -1 without limit; ends early with CONCLAVE_ABORTED when the session is
// lost. CONCLAVE_RESOURCE_EXHAUSTED: so many have come already, and not all have left. `stop` may be NULL.
// The outcome CONCLAVE_MAY_HAVE_HAPPENED says that the others may have counted this participant.
CONCLAVE_API conclave_code conclave_double_barrier_enter(conclave_session* session, conclave_str name, int32_t count,
                                                         int64_t timeout_ms, conclave_stop* stop,
                                                         conclave_presence** presence, conclave_error* error);
CONCLAVE_API int conclave_presence_held(const conclave_presence* presence);  // reads the clock
// Waits until all who were inside have left or are lost. A wait that ends early has left all the same. The handle stays
// to be freed.
CONCLAVE_API conclave_code conclave_presence_leave(conclave_presence* presence, int64_t timeout_ms, conclave_stop* stop,
                                                   conclave_error* error);
CONCLAVE_API void conclave_presence_free(conclave_presence* presence);  // leaves, and waits for nobody

#ifdef __cplusplus
}
#endif

#endif
