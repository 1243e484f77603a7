// Calls for programs that must not block, such as event loops. Their callbacks run exactly once.
//
//   static void locked(conclave_lock* lock, const conclave_error* error, void* user) {
//     post_to_event_loop(user, lock, error->code);
//   }
//   conclave_mutex_lock_start(session, CONCLAVE_STR("locks/a"), 5000, NULL, locked, request, &error);
//
// Each function starts the blocking function whose name it has without `_start`, and returns at once. Options, results
// and errors are those of that function. `stop` cancels the call, and may be NULL. These rules apply to all of them:
//
// - If the function returns 0, `done` runs exactly once, so it can free `user`. Otherwise it never runs: the function
//   returns CONCLAVE_INVALID_ARGUMENT for a NULL handle or callback, and for malformed options or transactions.
// - `done` runs on a callback thread, one at a time for each client, and possibly before the function has returned. It
//   owns the handle that it gets, which is NULL after an error. Its `error` is never NULL, and lives until it returns.
// - When the client closes, pending calls complete with an error whose outcome says whether they may have had an
//   effect. When the client's last handle is freed, that _free runs the remaining callbacks. In a forked child, `done`
//   runs inside the call.
// - Arguments are copied, and handles may be freed while a call is pending; `done` still runs. Freeing a lock,
//   leadership or presence releases it after its pending calls. Freeing a session, watch or view ends its waits.
// - A client has at most 65,536 pending calls, and a session 32,768 pending acquisitions. Further calls complete
//   with CONCLAVE_RESOURCE_EXHAUSTED.
// - Calls that are pending at the same time may be applied in any order. Waiters for one lock keep their order.
//
// The client option `inline_done` is for language bindings whose `done` only copies the result and wakes an event loop.
// `done` then runs on the thread that completes the call: the timer thread, a transport thread, or the caller's, inside
// the call, conclave_stop_request or conclave_client_close. Callbacks may run concurrently, and with signals blocked.
// They must not block, but may read and free the handle that they get. If that is the client's last handle, the client
// ends on another thread, so its `log` and `on_state` may still run afterwards. The drain of a registration with `idle`
// still completes on a callback thread.
#ifndef CONCLAVE_C_NONBLOCKING_H
#define CONCLAVE_C_NONBLOCKING_H

#include "conclave_c/barrier.h"
#include "conclave_c/claim.h"
#include "conclave_c/discovery.h"
#include "conclave_c/election.h"
#include "conclave_c/lease.h"
#include "conclave_c/multi_mutex.h"
#include "conclave_c/mutex.h"
#include "conclave_c/queue.h"
#include "conclave_c/registry.h"
#include "conclave_c/txn.h"
#include "conclave_c/watch.h"

#ifdef __cplusplus
extern "C" {
#endif

// Completes a call that has no result.
typedef void (*conclave_done)(const conclave_error* error, void* user);
// Receives the result of a key-value call, to be freed with conclave_kv_result_free.
typedef void (*conclave_kv_done)(conclave_kv_result* result, const conclave_error* error, void* user);
// Receives the result of a transaction, to be freed with conclave_txn_result_free.
typedef void (*conclave_txn_done)(conclave_txn_result* result, const conclave_error* error, void* user);
// Receives a lock or permit, to be freed with conclave_lock_free.
typedef void (*conclave_lock_done)(conclave_lock* lock, const conclave_error* error, void* user);
// Receives a lease's ID and a time in seconds. Both are 0 after an error.
typedef void (*conclave_lease_done)(int64_t lease, int64_t ttl_s, const conclave_error* error, void* user);
// Receives a session, to be freed with conclave_session_free.
typedef void (*conclave_session_done)(conclave_session* session, const conclave_error* error, void* user);
// Receives several locks, to be freed with conclave_multi_lock_free.
typedef void (*conclave_multi_lock_done)(conclave_multi_lock* lock, const conclave_error* error, void* user);
// Receives a leadership, to be freed with conclave_leadership_free.
typedef void (*conclave_leadership_done)(conclave_leadership* leadership, const conclave_error* error, void* user);
// Receives a batch of events, to be freed with conclave_watch_batch_free.
typedef void (*conclave_watch_batch_done)(conclave_watch_batch* batch, const conclave_error* error, void* user);
// Receives an item of a queue, to be freed with conclave_item_free.
typedef void (*conclave_item_done)(conclave_item* item, const conclave_error* error, void* user);
// Receives a claim, to be freed with conclave_claim_free.
typedef void (*conclave_claim_done)(conclave_claim* claim, const conclave_error* error, void* user);
// Receives a counter's new value, or 0 after an error.
typedef void (*conclave_counter_done)(int64_t value, const conclave_error* error, void* user);
// Receives a place in a double barrier, to be freed with conclave_presence_free.
typedef void (*conclave_presence_done)(conclave_presence* presence, const conclave_error* error, void* user);

// Reads one key. The result is empty if the key does not exist.
CONCLAVE_API conclave_code conclave_get_start(conclave_client* client, conclave_str key,
                                              const conclave_get_options* options, conclave_kv_done done, void* user,
                                              conclave_error* error);
// Reads a range of keys.
CONCLAVE_API conclave_code conclave_range_start(conclave_client* client, const conclave_range_options* options,
                                                conclave_kv_done done, void* user, conclave_error* error);
// Stores a value.
CONCLAVE_API conclave_code conclave_put_start(conclave_client* client, conclave_str key, conclave_str value,
                                              const conclave_put_options* options, conclave_kv_done done, void* user,
                                              conclave_error* error);
// Deletes a key or a range.
CONCLAVE_API conclave_code conclave_delete_start(conclave_client* client, conclave_str key,
                                                 const conclave_delete_options* options, conclave_kv_done done,
                                                 void* user, conclave_error* error);
// Runs a transaction.
CONCLAVE_API conclave_code conclave_commit_start(conclave_client* client, const conclave_txn* txn, int64_t timeout_ms,
                                                 conclave_stop* stop, conclave_txn_done done, void* user,
                                                 conclave_error* error);

// Creates a lease that nothing keeps alive. `done` gets the granted TTL.
CONCLAVE_API conclave_code conclave_lease_grant_start(conclave_client* client, int64_t ttl_s, int64_t timeout_ms,
                                                      conclave_stop* stop, conclave_lease_done done, void* user,
                                                      conclave_error* error);
// Restarts the lease's TTL once. `done` gets the granted TTL, or CONCLAVE_NOT_FOUND.
CONCLAVE_API conclave_code conclave_lease_keep_alive_start(conclave_client* client, int64_t lease, int64_t timeout_ms,
                                                           conclave_stop* stop, conclave_lease_done done, void* user,
                                                           conclave_error* error);
// Looks up a lease. `done` gets its remaining time, rounded down, or CONCLAVE_NOT_FOUND.
CONCLAVE_API conclave_code conclave_lease_time_to_live_start(conclave_client* client, int64_t lease, int64_t timeout_ms,
                                                             conclave_stop* stop, conclave_lease_done done, void* user,
                                                             conclave_error* error);
// Deletes the lease and its keys. `done` gets CONCLAVE_NOT_FOUND if the lease does not exist.
CONCLAVE_API conclave_code conclave_lease_revoke_start(conclave_client* client, int64_t lease, int64_t timeout_ms,
                                                       conclave_stop* stop, conclave_done done, void* user,
                                                       conclave_error* error);

// Obtains a lease. Like the session itself, this call keeps the client running after conclave_client_free.
CONCLAVE_API conclave_code conclave_session_open_start(conclave_client* client, const conclave_session_options* options,
                                                       conclave_session_done done, void* user, conclave_error* error);
// Waits until the session is held.
CONCLAVE_API conclave_code conclave_session_wait_ready_start(conclave_session* session, int64_t timeout_ms,
                                                             conclave_stop* stop, conclave_done done, void* user,
                                                             conclave_error* error);
// Ends the session at once, and completes when the cluster has revoked its lease.
CONCLAVE_API conclave_code conclave_session_close_start(conclave_session* session, int64_t timeout_ms,
                                                        conclave_stop* stop, conclave_done done, void* user,
                                                        conclave_error* error);

// Waits for a mutex.
CONCLAVE_API conclave_code conclave_mutex_lock_start(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                     conclave_stop* stop, conclave_lock_done done, void* user,
                                                     conclave_error* error);
// Takes a mutex if it is neither held nor awaited. Otherwise `done` gets NULL and no error.
CONCLAVE_API conclave_code conclave_mutex_try_lock_start(conclave_session* session, conclave_str name,
                                                         int64_t timeout_ms, conclave_stop* stop,
                                                         conclave_lock_done done, void* user, conclave_error* error);
// Waits for a write lock.
CONCLAVE_API conclave_code conclave_shared_mutex_lock_start(conclave_session* session, conclave_str name,
                                                            int64_t timeout_ms, conclave_stop* stop,
                                                            conclave_lock_done done, void* user, conclave_error* error);
// Waits for a read lock.
CONCLAVE_API conclave_code conclave_shared_mutex_lock_shared_start(conclave_session* session, conclave_str name,
                                                                   int64_t timeout_ms, conclave_stop* stop,
                                                                   conclave_lock_done done, void* user,
                                                                   conclave_error* error);
// Takes a write lock if that needs no waiting. Otherwise `done` gets NULL and no error.
CONCLAVE_API conclave_code conclave_shared_mutex_try_lock_start(conclave_session* session, conclave_str name,
                                                                int64_t timeout_ms, conclave_stop* stop,
                                                                conclave_lock_done done, void* user,
                                                                conclave_error* error);
// Takes a read lock if that needs no waiting. Otherwise `done` gets NULL and no error.
CONCLAVE_API conclave_code conclave_shared_mutex_try_lock_shared_start(conclave_session* session, conclave_str name,
                                                                       int64_t timeout_ms, conclave_stop* stop,
                                                                       conclave_lock_done done, void* user,
                                                                       conclave_error* error);
// Waits for a permit.
CONCLAVE_API conclave_code conclave_semaphore_acquire_start(conclave_session* session, conclave_str name, int32_t limit,
                                                            int64_t timeout_ms, conclave_stop* stop,
                                                            conclave_lock_done done, void* user, conclave_error* error);
// Takes a permit if that needs no waiting. Otherwise `done` gets NULL and no error.
CONCLAVE_API conclave_code conclave_semaphore_try_acquire_start(conclave_session* session, conclave_str name,
                                                                int32_t limit, int64_t timeout_ms, conclave_stop* stop,
                                                                conclave_lock_done done, void* user,
                                                                conclave_error* error);
// Runs `txn` exactly once, and only while the lock is held. Otherwise `done` gets CONCLAVE_ABORTED.
CONCLAVE_API conclave_code conclave_lock_commit_start(conclave_lock* lock, const conclave_txn* txn, int64_t timeout_ms,
                                                      conclave_stop* stop, conclave_txn_done done, void* user,
                                                      conclave_error* error);
// Runs `txn` and releases the lock in one transaction. The handle must still be freed.
CONCLAVE_API conclave_code conclave_lock_commit_and_unlock_start(conclave_lock* lock, const conclave_txn* txn,
                                                                 int64_t timeout_ms, conclave_stop* stop,
                                                                 conclave_txn_done done, void* user,
                                                                 conclave_error* error);
// Releases the lock. `done` gets CONCLAVE_ABORTED if it was lost before. The handle must still be freed.
CONCLAVE_API conclave_code conclave_lock_unlock_start(conclave_lock* lock, int64_t timeout_ms, conclave_stop* stop,
                                                      conclave_done done, void* user, conclave_error* error);

// Waits until it has all locks.
CONCLAVE_API conclave_code conclave_multi_mutex_lock_start(conclave_session* session, const conclave_str* names,
                                                           size_t names_count, int64_t timeout_ms, conclave_stop* stop,
                                                           conclave_multi_lock_done done, void* user,
                                                           conclave_error* error);
// Takes all locks if none is held or awaited. Otherwise `done` gets NULL and no error.
CONCLAVE_API conclave_code conclave_multi_mutex_try_lock_start(conclave_session* session, const conclave_str* names,
                                                               size_t names_count, int64_t timeout_ms,
                                                               conclave_stop* stop, conclave_multi_lock_done done,
                                                               void* user, conclave_error* error);
// Runs `txn` exactly once, and only while all locks are held. Otherwise `done` gets CONCLAVE_ABORTED.
CONCLAVE_API conclave_code conclave_multi_lock_commit_start(conclave_multi_lock* lock, const conclave_txn* txn,
                                                            int64_t timeout_ms, conclave_stop* stop,
                                                            conclave_txn_done done, void* user, conclave_error* error);
// Runs `txn` and releases all locks in one transaction. The handle must still be freed.
CONCLAVE_API conclave_code conclave_multi_lock_commit_and_unlock_start(conclave_multi_lock* lock,
                                                                       const conclave_txn* txn, int64_t timeout_ms,
                                                                       conclave_stop* stop, conclave_txn_done done,
                                                                       void* user, conclave_error* error);
// Releases all locks. `done` gets CONCLAVE_ABORTED if any was lost before. The handle must still be freed.
CONCLAVE_API conclave_code conclave_multi_lock_unlock_start(conclave_multi_lock* lock, int64_t timeout_ms,
                                                            conclave_stop* stop, conclave_done done, void* user,
                                                            conclave_error* error);

// Waits to be elected.
CONCLAVE_API conclave_code conclave_election_campaign_start(conclave_session* session, conclave_str name,
                                                            conclave_str value, int64_t timeout_ms, conclave_stop* stop,
                                                            conclave_leadership_done done, void* user,
                                                            conclave_error* error);
// Becomes the leader if there is no leader or candidate. Otherwise `done` gets NULL and no error. It has no blocking
// form; timeouts and errors are those of conclave_mutex_try_lock.
CONCLAVE_API conclave_code conclave_election_try_campaign_start(conclave_session* session, conclave_str name,
                                                                conclave_str value, int64_t timeout_ms,
                                                                conclave_stop* stop, conclave_leadership_done done,
                                                                void* user, conclave_error* error);
// Replaces the leader's value.
CONCLAVE_API conclave_code conclave_leadership_proclaim_start(conclave_leadership* leadership, conclave_str value,
                                                              int64_t timeout_ms, conclave_stop* stop,
                                                              conclave_done done, void* user, conclave_error* error);
// Runs `txn` exactly once, and only while the term lasts. Otherwise `done` gets CONCLAVE_ABORTED.
CONCLAVE_API conclave_code conclave_leadership_commit_start(conclave_leadership* leadership, const conclave_txn* txn,
                                                            int64_t timeout_ms, conclave_stop* stop,
                                                            conclave_txn_done done, void* user, conclave_error* error);
// Ends the term. `done` gets CONCLAVE_ABORTED if it was lost before. The handle must still be freed.
CONCLAVE_API conclave_code conclave_leadership_resign_start(conclave_leadership* leadership, int64_t timeout_ms,
                                                            conclave_stop* stop, conclave_done done, void* user,
                                                            conclave_error* error);
// Waits until the view has its first result.
CONCLAVE_API conclave_code conclave_leader_view_wait_ready_start(conclave_leader_view* view, int64_t timeout_ms,
                                                                 conclave_stop* stop, conclave_done done, void* user,
                                                                 conclave_error* error);

// Waits until a member has accepted the watch.
CONCLAVE_API conclave_code conclave_watch_wait_ready_start(conclave_watch* watch, int64_t timeout_ms,
                                                           conclave_stop* stop, conclave_done done, void* user,
                                                           conclave_error* error);
// Waits for the next batch. A call that fails consumes none. Start the next call after this one has completed, or the
// batches may reach their callbacks out of order.
CONCLAVE_API conclave_code conclave_watch_next_start(conclave_watch* watch, int64_t timeout_ms, conclave_stop* stop,
                                                     conclave_watch_batch_done done, void* user, conclave_error* error);

// Adds an item to a queue exactly once.
CONCLAVE_API conclave_code conclave_queue_push_start(conclave_client* client, conclave_str name, conclave_str value,
                                                     int64_t timeout_ms, conclave_stop* stop, conclave_done done,
                                                     void* user, conclave_error* error);
// Waits for an item of a queue and removes it.
CONCLAVE_API conclave_code conclave_queue_pop_start(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                                    conclave_stop* stop, conclave_item_done done, void* user,
                                                    conclave_error* error);
// Removes the first item of a queue. If there is none, `done` gets NULL and no error.
CONCLAVE_API conclave_code conclave_queue_try_pop_start(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                                        conclave_stop* stop, conclave_item_done done, void* user,
                                                        conclave_error* error);
// Adds an item to a priority queue exactly once.
CONCLAVE_API conclave_code conclave_priority_queue_push_start(conclave_client* client, conclave_str name,
                                                              conclave_str value, uint16_t priority, int64_t timeout_ms,
                                                              conclave_stop* stop, conclave_done done, void* user,
                                                              conclave_error* error);
// Waits for an item of a priority queue and removes it.
CONCLAVE_API conclave_code conclave_priority_queue_pop_start(conclave_client* client, conclave_str name,
                                                             int64_t timeout_ms, conclave_stop* stop,
                                                             conclave_item_done done, void* user,
                                                             conclave_error* error);
// Removes the first item of a priority queue. If there is none, `done` gets NULL and no error.
CONCLAVE_API conclave_code conclave_priority_queue_try_pop_start(conclave_client* client, conclave_str name,
                                                                 int64_t timeout_ms, conclave_stop* stop,
                                                                 conclave_item_done done, void* user,
                                                                 conclave_error* error);
// Waits for an item of a queue and claims it.
CONCLAVE_API conclave_code conclave_queue_claim_start(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                      conclave_stop* stop, conclave_claim_done done, void* user,
                                                      conclave_error* error);
// Claims the first unclaimed item of a queue. If there is none, `done` gets NULL and no error.
CONCLAVE_API conclave_code conclave_queue_try_claim_start(conclave_session* session, conclave_str name,
                                                          int64_t timeout_ms, conclave_stop* stop,
                                                          conclave_claim_done done, void* user, conclave_error* error);
// Waits for an item of a priority queue and claims it.
CONCLAVE_API conclave_code conclave_priority_queue_claim_start(conclave_session* session, conclave_str name,
                                                               int64_t timeout_ms, conclave_stop* stop,
                                                               conclave_claim_done done, void* user,
                                                               conclave_error* error);
// Claims the first unclaimed item of a priority queue. If there is none, `done` gets NULL and no error.
CONCLAVE_API conclave_code conclave_priority_queue_try_claim_start(conclave_session* session, conclave_str name,
                                                                   int64_t timeout_ms, conclave_stop* stop,
                                                                   conclave_claim_done done, void* user,
                                                                   conclave_error* error);
// Removes the claimed item and runs `txn`, which may be NULL, in one transaction.
CONCLAVE_API conclave_code conclave_claim_complete_start(conclave_claim* claim, const conclave_txn* txn,
                                                         int64_t timeout_ms, conclave_stop* stop,
                                                         conclave_txn_done done, void* user, conclave_error* error);
// Runs `txn` exactly once, and only while the claim holds.
CONCLAVE_API conclave_code conclave_claim_commit_start(conclave_claim* claim, const conclave_txn* txn,
                                                       int64_t timeout_ms, conclave_stop* stop, conclave_txn_done done,
                                                       void* user, conclave_error* error);
// Returns the claimed item to its place.
CONCLAVE_API conclave_code conclave_claim_release_start(conclave_claim* claim, int64_t timeout_ms, conclave_stop* stop,
                                                        conclave_done done, void* user, conclave_error* error);
// Adds `delta` exactly once.
CONCLAVE_API conclave_code conclave_counter_add_start(conclave_client* client, conclave_str name, int64_t delta,
                                                      int64_t timeout_ms, conclave_stop* stop,
                                                      conclave_counter_done done, void* user, conclave_error* error);

// Holds the barrier. `done` gets CONCLAVE_ALREADY_EXISTS if it is held.
CONCLAVE_API conclave_code conclave_barrier_hold_start(conclave_client* client, conclave_str name, int64_t lease,
                                                       int64_t timeout_ms, conclave_stop* stop, conclave_done done,
                                                       void* user, conclave_error* error);
// Releases the barrier, whichever client holds it.
CONCLAVE_API conclave_code conclave_barrier_release_start(conclave_client* client, conclave_str name,
                                                          int64_t timeout_ms, conclave_stop* stop, conclave_done done,
                                                          void* user, conclave_error* error);
// Waits until the barrier is not held.
CONCLAVE_API conclave_code conclave_barrier_wait_start(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                                       conclave_stop* stop, conclave_done done, void* user,
                                                       conclave_error* error);
// Waits until `count` participants have arrived.
CONCLAVE_API conclave_code conclave_double_barrier_enter_start(conclave_session* session, conclave_str name,
                                                               int32_t count, int64_t timeout_ms, conclave_stop* stop,
                                                               conclave_presence_done done, void* user,
                                                               conclave_error* error);
// Leaves the barrier, and waits until all participants have. The handle must still be freed.
CONCLAVE_API conclave_code conclave_presence_leave_start(conclave_presence* presence, int64_t timeout_ms,
                                                         conclave_stop* stop, conclave_done done, void* user,
                                                         conclave_error* error);

// Waits until there is a list of instances, from the cluster or from disk.
CONCLAVE_API conclave_code conclave_discovery_wait_ready_start(conclave_discovery* discovery, int64_t timeout_ms,
                                                               conclave_stop* stop, conclave_done done, void* user,
                                                               conclave_error* error);
// Waits until the instance is registered.
CONCLAVE_API conclave_code conclave_registration_wait_ready_start(conclave_registration* registration,
                                                                  int64_t timeout_ms, conclave_stop* stop,
                                                                  conclave_done done, void* user,
                                                                  conclave_error* error);
// Changes the instance's weight, and completes when the cluster has stored it.
CONCLAVE_API conclave_code conclave_registration_set_weight_start(conclave_registration* registration, int64_t weight,
                                                                  int64_t timeout_ms, conclave_stop* stop,
                                                                  conclave_done done, void* user,
                                                                  conclave_error* error);
// Replaces the instance's metadata, and completes when the cluster has stored it.
CONCLAVE_API conclave_code conclave_registration_set_metadata_start(conclave_registration* registration,
                                                                    const conclave_pair* metadata,
                                                                    size_t metadata_count, int64_t timeout_ms,
                                                                    conclave_stop* stop, conclave_done done, void* user,
                                                                    conclave_error* error);
// Marks the instance as draining, waits for `idle` or for `grace_ms` (-1: 10 s), and removes it. `idle` runs on a
// callback thread, and not after `done`.
CONCLAVE_API conclave_code conclave_registration_drain_start(conclave_registration* registration, int64_t grace_ms,
                                                             conclave_stop* stop, conclave_done done, void* user,
                                                             conclave_error* error);

#ifdef __cplusplus
}
#endif

#endif
