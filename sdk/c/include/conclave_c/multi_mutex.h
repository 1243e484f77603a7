// Several locks that are taken together, such as the two accounts of a transfer.
//
// The names are locked in byte order, whatever order they are given in, so these calls cannot deadlock with each other.
// Each name excludes conclave_mutex_lock on that name. The locks are not re-entrant.
#ifndef CONCLAVE_C_MULTI_MUTEX_H
#define CONCLAVE_C_MULTI_MUTEX_H

#include "conclave_c/session.h"
#include "conclave_c/txn.h"

#ifdef __cplusplus
extern "C" {
#endif

// The most names that one call can lock.
#define CONCLAVE_MULTI_MUTEX_NAMES_MAX 32

// Owns all locks of one call until it is unlocked, lost or freed.
typedef struct conclave_multi_lock conclave_multi_lock;

// Waits until it has all locks, and returns them in *lock, which the caller frees. The timeout covers all of them, and
// -1 means no limit. After an error it holds none. The names are copied, and a name that is given twice counts once.
// Returns CONCLAVE_INVALID_ARGUMENT if there are no names, too many, or one below another (`a` and `a/b`). The other
// errors are those of conclave_mutex_lock. `stop` may be NULL.
CONCLAVE_API conclave_code conclave_multi_mutex_lock(conclave_session* session, const conclave_str* names,
                                                     size_t names_count, int64_t timeout_ms, conclave_stop* stop,
                                                     conclave_multi_lock** lock, conclave_error* error);

// Takes all locks if none is held or awaited. Otherwise it also succeeds, holds none and sets *lock to NULL.
CONCLAVE_API conclave_code conclave_multi_mutex_try_lock(conclave_session* session, const conclave_str* names,
                                                         size_t names_count, int64_t timeout_ms, conclave_stop* stop,
                                                         conclave_multi_lock** lock, conclave_error* error);

// Returns the fencing token of `name`, which is comparable with conclave_lock_token for that name. Returns 0 if `name`
// is not one of the locks. Stays readable after unlocking.
CONCLAVE_API int64_t conclave_multi_lock_token(const conclave_multi_lock* lock, conclave_str name);

// Returns 1 while all locks are held, and 0 otherwise.
CONCLAVE_API int conclave_multi_lock_held(const conclave_multi_lock* lock);

// Calls `lost` once when the session is lost, or within 1 s after another client deletes any of the keys. The remaining
// locks stay taken until the handle is unlocked or freed. `lost` runs on a separate thread, or at once in this thread
// if a lock is already lost. A second call replaces the callback, and NULL removes it. Not for concurrent use on one
// handle.
CONCLAVE_API void conclave_multi_lock_on_lost(conclave_multi_lock* lock, void (*lost)(void* user), void* user);

// Runs `txn` exactly once, and only if all locks are still held. Otherwise returns CONCLAVE_ABORTED, and nothing
// happened. The caller frees *result; `result` may be NULL.
CONCLAVE_API conclave_code conclave_multi_lock_commit(conclave_multi_lock* lock, const conclave_txn* txn,
                                                      int64_t timeout_ms, conclave_stop* stop,
                                                      conclave_txn_result** result, conclave_error* error);

// Runs `txn` and releases all locks in one transaction. Errors leave the locks as conclave_lock_commit_and_unlock
// describes. The handle must still be freed.
CONCLAVE_API conclave_code conclave_multi_lock_commit_and_unlock(conclave_multi_lock* lock, const conclave_txn* txn,
                                                                 int64_t timeout_ms, conclave_stop* stop,
                                                                 conclave_txn_result** result, conclave_error* error);

// Releases all locks, in the background after a timeout. Returns CONCLAVE_ABORTED if any of them was lost before. The
// handle must still be freed.
CONCLAVE_API conclave_code conclave_multi_lock_unlock(conclave_multi_lock* lock, int64_t timeout_ms,
                                                      conclave_error* error);

// Frees the handle, and releases the locks in the background.
CONCLAVE_API void conclave_multi_lock_free(conclave_multi_lock* lock);

#ifdef __cplusplus
}
#endif

#endif
