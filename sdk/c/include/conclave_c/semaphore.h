// Up to `limit` holders at a time, whichever sessions of the cluster they belong to. Fair: granted in the order of
// arrival.
//
// A permit is a conclave_lock (mutex.h) that others have too: conclave_lock_unlock gives it back. Its token is no
// fence.
#ifndef CONCLAVE_C_SEMAPHORE_H
#define CONCLAVE_C_SEMAPHORE_H

#include "conclave_c/mutex.h"

#ifdef __cplusplus
extern "C" {
#endif

// Waits its turn, with timeout -1 without limit; ends early with CONCLAVE_ABORTED when the session is lost and has no
// `reopen`, with CONCLAVE_CANCELLED when `stop` (may be NULL) asks for it. One session may hold several permits.
// CONCLAVE_FAILED_PRECONDITION: the name is used for another kind of lock, or with another limit.
CONCLAVE_API conclave_code conclave_semaphore_acquire(conclave_session* session, conclave_str name, int32_t limit,
                                                      int64_t timeout_ms, conclave_stop* stop, conclave_lock** permit,
                                                      conclave_error* error);
// A permit if that needs no waiting; else success too, and *permit is NULL.
CONCLAVE_API conclave_code conclave_semaphore_try_acquire(conclave_session* session, conclave_str name, int32_t limit,
                                                          int64_t timeout_ms, conclave_stop* stop,
                                                          conclave_lock** permit, conclave_error* error);

#ifdef __cplusplus
}
#endif

#endif
