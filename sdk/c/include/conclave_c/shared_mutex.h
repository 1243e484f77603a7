// A lock for many readers or one writer. Fair: whoever waits is served in the order of arrival. Same keys as etcd's Go
// client (recipes.RWMutex), so both exclude each other.
//
// Both kinds give a conclave_lock (mutex.h), with all that belongs to it.
#ifndef CONCLAVE_C_SHARED_MUTEX_H
#define CONCLAVE_C_SHARED_MUTEX_H

#include "conclave_c/mutex.h"

#ifdef __cplusplus
extern "C" {
#endif

// Wait their turn, with timeout -1 without limit; end early with CONCLAVE_ABORTED when the session is lost and has no
// `reopen`, with CONCLAVE_CANCELLED when `stop` (may be NULL) asks for it. Threads of one session are like any others.
// CONCLAVE_FAILED_PRECONDITION: the name is used for another kind of lock or, for a writer, a name below it is in use.
CONCLAVE_API conclave_code conclave_shared_mutex_lock(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                      conclave_stop* stop, conclave_lock** lock, conclave_error* error);
CONCLAVE_API conclave_code conclave_shared_mutex_lock_shared(conclave_session* session, conclave_str name,
                                                             int64_t timeout_ms, conclave_stop* stop,
                                                             conclave_lock** lock, conclave_error* error);
// The lock if that needs no waiting; else success too, and *lock is NULL.
CONCLAVE_API conclave_code conclave_shared_mutex_try_lock(conclave_session* session, conclave_str name,
                                                          int64_t timeout_ms, conclave_stop* stop, conclave_lock** lock,
                                                          conclave_error* error);
CONCLAVE_API conclave_code conclave_shared_mutex_try_lock_shared(conclave_session* session, conclave_str name,
                                                                 int64_t timeout_ms, conclave_stop* stop,
                                                                 conclave_lock** lock, conclave_error* error);

#ifdef __cplusplus
}
#endif

#endif
