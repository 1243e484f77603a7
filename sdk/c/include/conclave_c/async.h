// The client's calls without waiting, and without a thread for each.
//
//   static void stored(conclave_kv_result* result, const conclave_error* error, void* user) {
//     if (error->code != CONCLAVE_OK) fprintf(stderr, "%s\n", error->message);
//     conclave_kv_result_free(result);
//   }
//   conclave_put_async(client, CONCLAVE_STR("k"), CONCLAVE_STR("v"), NULL, stored, NULL, &error);
//
// 64 calls of a client are under way at once, the others wait their turn while their time runs. They may happen in any
// order. Options, errors and outcomes are those of kv.h and txn.h; the keys and values given are copied.
//
// These functions drop their callbacks when the client closes. Those of nonblocking.h always run them.
#ifndef CONCLAVE_C_ASYNC_H
#define CONCLAVE_C_ASYNC_H

#include "conclave_c/mutex.h"
#include "conclave_c/txn.h"

#ifdef __cplusplus
extern "C" {
#endif

// Runs once for each call, on a callback thread, one at a time for each client, never inside the call. For the _async
// functions, it does not run once the client is closed, or freed with all that was made from it. It owns `result`,
// which is NULL after an error. `error` belongs to the library and is never NULL; code 0 means success.
typedef void (*conclave_kv_done)(conclave_kv_result* result, const conclave_error* error, void* user);
typedef void (*conclave_txn_done)(conclave_txn_result* result, const conclave_error* error, void* user);

// What these give themselves is for arguments that make no call, CONCLAVE_INVALID_ARGUMENT: `done` does not run then.
CONCLAVE_API conclave_code conclave_get_async(conclave_client* client, conclave_str key,
                                              const conclave_get_options* options, conclave_kv_done done, void* user,
                                              conclave_error* error);
CONCLAVE_API conclave_code conclave_range_async(conclave_client* client, const conclave_range_options* options,
                                                conclave_kv_done done, void* user, conclave_error* error);
CONCLAVE_API conclave_code conclave_put_async(conclave_client* client, conclave_str key, conclave_str value,
                                              const conclave_put_options* options, conclave_kv_done done, void* user,
                                              conclave_error* error);
CONCLAVE_API conclave_code conclave_delete_async(conclave_client* client, conclave_str key,
                                                 const conclave_delete_options* options, conclave_kv_done done,
                                                 void* user, conclave_error* error);
CONCLAVE_API conclave_code conclave_commit_async(conclave_client* client, const conclave_txn* txn, int64_t timeout_ms,
                                                 conclave_stop* stop, conclave_txn_done done, void* user,
                                                 conclave_error* error);

// Locks, with the order, timeouts and errors of the blocking calls. `done` runs like the callbacks above, even after
// the session is freed. It owns `lock`, which is NULL after an error. A session admits 32,768 pending acquisitions.
typedef void (*conclave_lock_done)(conclave_lock* lock, const conclave_error* error, void* user);
CONCLAVE_API conclave_code conclave_mutex_lock_async(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                     conclave_stop* stop, conclave_lock_done done, void* user,
                                                     conclave_error* error);
CONCLAVE_API conclave_code conclave_shared_mutex_lock_async(conclave_session* session, conclave_str name,
                                                            int64_t timeout_ms, conclave_stop* stop,
                                                            conclave_lock_done done, void* user, conclave_error* error);
CONCLAVE_API conclave_code conclave_shared_mutex_lock_shared_async(conclave_session* session, conclave_str name,
                                                                   int64_t timeout_ms, conclave_stop* stop,
                                                                   conclave_lock_done done, void* user,
                                                                   conclave_error* error);
CONCLAVE_API conclave_code conclave_semaphore_acquire_async(conclave_session* session, conclave_str name, int32_t limit,
                                                            int64_t timeout_ms, conclave_stop* stop,
                                                            conclave_lock_done done, void* user, conclave_error* error);

#ifdef __cplusplus
}
#endif

#endif
