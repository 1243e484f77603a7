// Takes an item of a queue without removing it, so that another worker gets it after a crash. queue.h adds items.
#ifndef CONCLAVE_C_CLAIM_H
#define CONCLAVE_C_CLAIM_H

#include "conclave_c/session.h"
#include "conclave_c/txn.h"

#ifdef __cplusplus
extern "C" {
#endif

// Hides its item from other consumers until it is completed. If it is released, freed or lost first, the item returns
// to its place in the queue.
typedef struct conclave_claim conclave_claim;

// Waits for the first item that is not claimed, with timeout -1 without limit. The loss of the session ends the wait
// with CONCLAVE_ABORTED, unless it has `reopen`. Once the call is claiming an item, the timeout or `stop`, which may be
// NULL, ends it only 2 s later. No error loses an item.
CONCLAVE_API conclave_code conclave_queue_claim(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                conclave_stop* stop, conclave_claim** claim, conclave_error* error);
// The same without waiting. If there is no such item, it succeeds, and *claim is NULL.
CONCLAVE_API conclave_code conclave_queue_try_claim(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                    conclave_stop* stop, conclave_claim** claim, conclave_error* error);
// These two take the item with the lowest priority number.
CONCLAVE_API conclave_code conclave_priority_queue_claim(conclave_session* session, conclave_str name,
                                                         int64_t timeout_ms, conclave_stop* stop,
                                                         conclave_claim** claim, conclave_error* error);
CONCLAVE_API conclave_code conclave_priority_queue_try_claim(conclave_session* session, conclave_str name,
                                                             int64_t timeout_ms, conclave_stop* stop,
                                                             conclave_claim** claim, conclave_error* error);

// Returns the item as it was pushed. This and the next three stay readable after the claim has ended.
CONCLAVE_API conclave_str conclave_claim_value(const conclave_claim* claim);
// Returns the item's key.
CONCLAVE_API conclave_str conclave_claim_key(const conclave_claim* claim);
// Returns a fencing token, which is higher than that of every earlier claim of the item.
CONCLAVE_API int64_t conclave_claim_token(const conclave_claim* claim);
// Returns how often the item was claimed before, however those claims ended.
CONCLAVE_API int64_t conclave_claim_attempts(const conclave_claim* claim);
// Returns 0 once it is lost, completed or released. Reads the clock.
CONCLAVE_API int conclave_claim_held(const conclave_claim* claim);
// As conclave_lock_on_lost. A claim is also lost if another client deletes or rewrites its item.
CONCLAVE_API void conclave_claim_on_lost(conclave_claim* claim, void (*lost)(void* user), void* user);

// Removes the item and runs `txn` in one transaction, exactly once, and only if the claim still holds. The item is
// removed even if the compares are false. `txn` and `result` may be NULL. After CONCLAVE_ABORTED, nothing was applied.
// An error with CONCLAVE_MAY_HAVE_HAPPENED releases the claim in the background, and any other leaves it unchanged.
CONCLAVE_API conclave_code conclave_claim_complete(conclave_claim* claim, const conclave_txn* txn, int64_t timeout_ms,
                                                   conclave_stop* stop, conclave_txn_result** result,
                                                   conclave_error* error);
// Runs `txn` exactly once and only if the claim still holds, and keeps the claim. Otherwise CONCLAVE_ABORTED.
CONCLAVE_API conclave_code conclave_claim_commit(conclave_claim* claim, const conclave_txn* txn, int64_t timeout_ms,
                                                 conclave_stop* stop, conclave_txn_result** result,
                                                 conclave_error* error);
// Returns the item to its place. CONCLAVE_ABORTED if the claim was lost before.
CONCLAVE_API conclave_code conclave_claim_release(conclave_claim* claim, int64_t timeout_ms, conclave_error* error);
// Releases the claim in the background, unless it has ended.
CONCLAVE_API void conclave_claim_free(conclave_claim* claim);

#ifdef __cplusplus
}
#endif

#endif
