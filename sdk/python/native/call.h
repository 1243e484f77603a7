// The state of a nonblocking call, which the SDK completes and Python waits for (conclave_sdk/_calls.py).
//
// Python code must not run on the SDK's threads: the interpreter ends such threads when it exits, which aborts the
// process. The SDK therefore stores a result here, and wakes the threads and event loops that wait for it.
//
// The SDK knows a call only by its ID. Python can thus free it at any time, and an exception between any two of these
// functions leaks nothing. In a forked child, the parent's calls and mailboxes may only be notified and freed.
#pragma once

#include "conclave_c/types.h"

#ifdef __cplusplus
extern "C" {
#endif

// Points to the ID of this process, also after a fork. Reading it is much faster than getpid().
CONCLAVE_API const int* conclave_process_id(void);

// The fields after `stop` may be read once the call is complete.
// NOLINTNEXTLINE(readability-identifier-naming): C naming convention.
typedef struct conclave_call {
  uint64_t id;
  void* user;  // the ID, for the callbacks of results.h
  conclave_stop* stop;
  conclave_error error;
  void* handle;        // a lock, claim, leadership or session, which the call owns
  conclave_str table;  // the rest of the result; see rows.h
  conclave_str bytes;
} conclave_call;

// Returns a pending call, which the caller frees.
CONCLAVE_API conclave_call* conclave_call_new(void);
// Requests the stop of a pending call, and frees the handle of its result, now or when it arrives.
CONCLAVE_API void conclave_call_free(conclave_call* call);
// Completes a call without a result. Does nothing if it is complete or freed.
CONCLAVE_API void conclave_call_notify(void* user);
// Returns 1 once the call is complete, and 0 after the timeout or a signal. Several threads may wait.
CONCLAVE_API int conclave_call_wait(conclave_call* call, int64_t timeout_ms);

// The IDs of complete calls, for one event loop.
typedef struct conclave_mailbox conclave_mailbox;

// Returns a mailbox that the caller frees, or NULL with errno set.
CONCLAVE_API conclave_mailbox* conclave_mailbox_new(void);
CONCLAVE_API void conclave_mailbox_free(conclave_mailbox* mailbox);
// Returns a descriptor that is readable while the mailbox is not empty.
CONCLAVE_API int conclave_mailbox_descriptor(const conclave_mailbox* mailbox);
// Adds the call's ID to the mailbox as soon as the call is complete.
CONCLAVE_API void conclave_mailbox_subscribe(conclave_mailbox* mailbox, conclave_call* call);
// Moves the oldest IDs to `ids`, and returns their number.
CONCLAVE_API size_t conclave_mailbox_take(conclave_mailbox* mailbox, uint64_t* ids, size_t capacity);

#ifdef __cplusplus
}
#endif
