// The changes of a key or range, each exactly once and in order, through restarts of the server and changes of member.
#ifndef CONCLAVE_C_WATCH_H
#define CONCLAVE_C_WATCH_H

#include "conclave_c/kv.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct conclave_watch conclave_watch;

typedef struct conclave_watch_options {
  size_t struct_size;
  conclave_str key;
  conclave_str range_end;  // as in conclave_range_options
  int64_t from;            // the first revision wanted; 0: from now on, see conclave_watch_open
  int32_t prefix;          // this one and the following: not 0 means yes
  int32_t prev_kv;
  int32_t no_puts;
  int32_t no_deletes;
  // After a gap, read the range again and tell the difference as synthetic events, in the batch that has the gap. Costs
  // memory for each key (not its value) and a read of the range at the start. Not with no_puts or no_deletes.
  int32_t relist;
  int32_t reserved;  // 0
} conclave_watch_options;
#define CONCLAVE_WATCH_OPTIONS_INIT \
  { sizeof(conclave_watch_options), {NULL, 0}, {NULL, 0}, 0, 0, 0, 0, 0, 0, 0 }

// Returns at once; the watch starts as soon as a member answers and lives until it is closed or freed.
// Without `from`, it sees every write that `client` starts after this call, and all others once it is ready.
CONCLAVE_API conclave_code conclave_watch_open(conclave_client* client, const conclave_watch_options* options,
                                               conclave_watch** watch, conclave_error* error);
// Waits until a member has accepted the watch: from then on it sees the writes of every client.
CONCLAVE_API conclave_code conclave_watch_wait_ready(conclave_watch* watch, int64_t timeout_ms, conclave_error* error);

typedef int32_t conclave_event_type;
enum { CONCLAVE_EVENT_PUT = 0, CONCLAVE_EVENT_DELETE = 1 };

typedef struct conclave_event {
  conclave_event_type type;
  int32_t created;                     // a put that made the key
  const conclave_key_value* kv;        // of a delete: key and mod_revision only
  const conclave_key_value* previous;  // with `prev_kv`, else NULL
  // Not seen, but found out after a gap (`relist`): the key is different from what was known. A put has the key as it
  // is now, a delete the revision at which the key was missing.
  int32_t synthetic;
} conclave_event;

// Events were lost: the history was compacted, or replaced by another one, whose revisions may be lower. Read the range
// again, or have that done with `relist`.
typedef struct conclave_gap {
  int64_t after;   // the last revision before the hole
  int64_t resume;  // events from this revision on follow, none of them missing
  conclave_str reason;
} conclave_gap;

// First the gap, if there is one, then the events: all of one revision.
typedef struct conclave_watch_batch conclave_watch_batch;
CONCLAVE_API int64_t conclave_watch_batch_revision(const conclave_watch_batch* batch);
CONCLAVE_API const conclave_gap* conclave_watch_batch_gap(const conclave_watch_batch* batch);  // NULL: none
CONCLAVE_API size_t conclave_watch_batch_size(const conclave_watch_batch* batch);
CONCLAVE_API const conclave_event* conclave_watch_batch_at(const conclave_watch_batch* batch, size_t index);
CONCLAVE_API void conclave_watch_batch_free(conclave_watch_batch* batch);

// The next revision with events, or the next gap; -1 waits for ever. CONCLAVE_DEADLINE_EXCEEDED and CONCLAVE_CANCELLED
// end the wait, not the watch; CONCLAVE_FAILED_PRECONDITION (closed) and CONCLAVE_NEVER_WORKS end it. One thread at a
// time.
CONCLAVE_API conclave_code conclave_watch_next(conclave_watch* watch, int64_t timeout_ms, conclave_stop* stop,
                                               conclave_watch_batch** batch, conclave_error* error);
// All events up to this revision have been handed out by _next.
CONCLAVE_API int64_t conclave_watch_synced(const conclave_watch* watch);
// How long ago a member last said that there was nothing more to tell than what is here. Where nothing happens it says
// so every 15 s; a larger value means that the watch is cut off or behind.
CONCLAVE_API int64_t conclave_watch_lag_ms(const conclave_watch* watch);
CONCLAVE_API void conclave_watch_close(conclave_watch* watch);  // _next then ends with CONCLAVE_FAILED_PRECONDITION
CONCLAVE_API void conclave_watch_free(conclave_watch* watch);

#ifdef __cplusplus
}
#endif

#endif
