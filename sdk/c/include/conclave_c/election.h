// Leader election. Sessions are elected in the order of arrival. The callers of one session join that queue one at a
// time, so a later caller of another session can overtake them. The keys are those of etcd's Go client
// (concurrency.Election), so both can take part in one election.
//
// A paused leader can act after its term has ended. Pass conclave_leadership_token to the resource that you protect, or
// write keys with conclave_leadership_commit.
#ifndef CONCLAVE_C_ELECTION_H
#define CONCLAVE_C_ELECTION_H

#include "conclave_c/session.h"
#include "conclave_c/txn.h"

#ifdef __cplusplus
extern "C" {
#endif

// One term as the leader.
typedef struct conclave_leadership conclave_leadership;

// Blocks until elected; timeout -1 means no limit. Observers see `value`. CONCLAVE_ABORTED: the session was lost.
// CONCLAVE_CANCELLED: `stop` (may be NULL) was requested. A failed campaign leaves the queue in the background.
CONCLAVE_API conclave_code conclave_election_campaign(conclave_session* session, conclave_str name, conclave_str value,
                                                      int64_t timeout_ms, conclave_stop* stop,
                                                      conclave_leadership** leadership, conclave_error* error);

// The fencing token: positive, and greater than those of earlier terms of this election.
CONCLAVE_API int64_t conclave_leadership_token(const conclave_leadership* leadership);
CONCLAVE_API conclave_str conclave_leadership_key(const conclave_leadership* leadership);
CONCLAVE_API int conclave_leadership_held(const conclave_leadership* leadership);  // neither lost nor resigned

// Calls `lost` once when the session is lost or another client deletes the leader's key, but not on resignation. It
// must return quickly. If the term is already lost, it runs at once in this thread. A second call replaces the
// callback, and NULL removes it. Not for concurrent use on one handle.
CONCLAVE_API void conclave_leadership_on_lost(conclave_leadership* leadership, void (*lost)(void* user), void* user);

// The next three return CONCLAVE_ABORTED and change nothing if the term was lost.

// Changes the value that observers see. The token stays the same.
CONCLAVE_API conclave_code conclave_leadership_proclaim(conclave_leadership* leadership, conclave_str value,
                                                        int64_t timeout_ms, conclave_error* error);
// Runs `txn` atomically with a check that the term still lasts. `result` may be NULL.
CONCLAVE_API conclave_code conclave_leadership_commit(conclave_leadership* leadership, const conclave_txn* txn,
                                                      int64_t timeout_ms, conclave_stop* stop,
                                                      conclave_txn_result** result, conclave_error* error);
// Ends the term, continuing in the background after a timeout. The handle must still be freed.
CONCLAVE_API conclave_code conclave_leadership_resign(conclave_leadership* leadership, int64_t timeout_ms,
                                                      conclave_error* error);

CONCLAVE_API void conclave_leadership_free(conclave_leadership* leadership);  // resigns in the background

// An immutable description of a leader. NULL means that there is none.
typedef struct conclave_leader conclave_leader;
CONCLAVE_API conclave_str conclave_leader_value(const conclave_leader* leader);
CONCLAVE_API conclave_str conclave_leader_key(const conclave_leader* leader);
CONCLAVE_API int64_t conclave_leader_token(const conclave_leader* leader);
CONCLAVE_API int64_t conclave_leader_lease(const conclave_leader* leader);
CONCLAVE_API void conclave_leader_free(conclave_leader* leader);

// Reads the current leader from the cluster (linearizable). Without a leader, it succeeds and sets *leader to NULL.
CONCLAVE_API conclave_code conclave_election_leader(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                    conclave_stop* stop, conclave_leader** leader,
                                                    conclave_error* error);

// Follows the leader in memory, without a session. It opens even if the cluster is down.
typedef struct conclave_leader_view conclave_leader_view;

// NOLINTNEXTLINE(readability-identifier-naming): C naming convention.
typedef struct conclave_leader_view_options {
  size_t struct_size;
  conclave_str election;  // its name
  // Called with the first result, and when the leader or its value changes. A slow callback skips intermediate states.
  // `now` is NULL if there is no leader, and is valid only during the call.
  void (*on_change)(const conclave_leader* now, void* user);
  void* user;
} conclave_leader_view_options;
#define CONCLAVE_LEADER_VIEW_OPTIONS_INIT \
  { sizeof(conclave_leader_view_options), {NULL, 0}, NULL, NULL }

CONCLAVE_API conclave_code conclave_leader_view_open(conclave_client* client,
                                                     const conclave_leader_view_options* options,
                                                     conclave_leader_view** view, conclave_error* error);
// Blocks until the view has its first result; timeout -1 means no limit.
CONCLAVE_API conclave_code conclave_leader_view_wait_ready(conclave_leader_view* view, int64_t timeout_ms,
                                                           conclave_error* error);
// Returns the last known leader, to be freed by the caller, or NULL. Never blocks.
CONCLAVE_API conclave_leader* conclave_leader_view_leader(const conclave_leader_view* view);
CONCLAVE_API void conclave_leader_view_free(conclave_leader_view* view);

#ifdef __cplusplus
}
#endif

#endif
