// Stores the C SDK's results in the calls of call.h. Comments give the rows (rows.h) of each result.
#pragma once

#include "call.h"
#include "conclave_c/nonblocking.h"

#ifdef __cplusplus
extern "C" {
#endif

// The `done` callbacks of conclave_c/nonblocking.h, one for each type. `user` is that of a call.
CONCLAVE_API void conclave_store_status(const conclave_error* error, void* user);
CONCLAVE_API void conclave_store_session(conclave_session* session, const conclave_error* error, void* user);
CONCLAVE_API void conclave_store_lock(conclave_lock* lock, const conclave_error* error, void* user);
CONCLAVE_API void conclave_store_multi_lock(conclave_multi_lock* lock, const conclave_error* error, void* user);
CONCLAVE_API void conclave_store_leadership(conclave_leadership* leadership, const conclave_error* error, void* user);
CONCLAVE_API void conclave_store_claim(conclave_claim* claim, const conclave_error* error, void* user);
// (ID, TTL).
CONCLAVE_API void conclave_store_lease(int64_t lease, int64_t ttl_s, const conclave_error* error, void* user);
// One row with the item as its value, or none.
CONCLAVE_API void conclave_store_item(conclave_item* item, const conclave_error* error, void* user);
// (revision, count, more, size), then `size` keys. A long list may be packed instead: the key of its only row has all
// keys, separated by NUL, and the value is a format for Python's `struct`. That describes the bytes that follow, which
// are the value and the four numbers of each key.
CONCLAVE_API void conclave_store_keys(conclave_kv_result* result, const conclave_error* error, void* user);
// (revision, succeeded, size), then the rows of conclave_store_keys `size` times.
CONCLAVE_API void conclave_store_txn(conclave_txn_result* result, const conclave_error* error, void* user);

// Completes the call with the events that the watch has buffered, or else with its next batch. Repeating it for the
// same call has no effect. An event is (0, deleted, synthetic, has previous), its key and any previous key. A gap is
// (1, after, resume) with the reason as its value.
CONCLAVE_API void conclave_read_watch(conclave_call* call, conclave_watch* watch);

// Completes the call with the client options that the environment sets, by the names of Python's Client.
CONCLAVE_API void conclave_read_environment(conclave_call* call);

#ifdef __cplusplus
}
#endif
