// The *_start functions of conclave_c/nonblocking.h.
#include <pthread.h>
#include <stddef.h>

#include "scenarios.h"

// Receives the results of calls, one call at a time.
typedef struct {  // NOLINT(readability-identifier-naming): C naming convention.
  told* completions;
  long started;
  conclave_error error;
  void* handle;
  int64_t value;
  int64_t lease;
  pthread_t thread;
} call;

static call new_call(void) {
  call fresh;
  memset(&fresh, 0, sizeof fresh);
  fresh.completions = told_new();
  return fresh;
}

static void complete(void* handle, const conclave_error* error, void* user) {
  call* self = user;
  self->handle = handle;
  self->error = *error;
  self->thread = pthread_self();
  told_say(self->completions, told_times(self->completions) + 1);
}

static void on_done(const conclave_error* error, void* user) { complete(NULL, error, user); }
static void on_count(int64_t value, const conclave_error* error, void* user) {
  ((call*)user)->value = value;
  complete(NULL, error, user);
}
static void on_lease(int64_t lease, int64_t ttl_s, const conclave_error* error, void* user) {
  ((call*)user)->lease = lease;
  on_count(ttl_s, error, user);
}
#define CALLBACK(type)                                                                      \
  static void on_##type(conclave_##type* handle, const conclave_error* error, void* user) { \
    complete(handle, error, user);                                                          \
  }
CALLBACK(kv_result)
CALLBACK(txn_result)
CALLBACK(session)
CALLBACK(lock)
CALLBACK(multi_lock)
CALLBACK(leadership)
CALLBACK(watch_batch)
CALLBACK(item)
CALLBACK(presence)

// Waits for the next callback, checks its code and returns its handle.
static void* await_call(call* self, conclave_code code, int line) {
  told_wait(self->completions, ++self->started);
  if (self->error.code != code) fprintf(stderr, "line %d: code %d: %s\n", line, self->error.code, self->error.message);
  CHECK(self->error.code == code && (code == CONCLAVE_OK || self->handle == NULL));
  return self->handle;
}

// Call this after freeing the client, when no callback can follow.
static void free_call(call* self) {
  CHECK(told_times(self->completions) == self->started);
  told_free(self->completions);
}

static void* started_and_finished(conclave_code returned, call* self, conclave_code code, int line) {
  if (returned != CONCLAVE_OK) fprintf(stderr, "line %d: the call did not start\n", line);
  CHECK(returned == CONCLAVE_OK);
  return await_call(self, code, line);
}

// These run conclave_<name>_start with the variable `pending`, and return the handle that its callback got.
#define EXPECT(code, name, ...) \
  started_and_finished(conclave_##name##_start(__VA_ARGS__, &pending, NULL), &pending, code, __LINE__)
#define RUN(name, ...) EXPECT(CONCLAVE_OK, name, __VA_ARGS__)

static conclave_txn* put_txn(void) {
  conclave_txn* txn = conclave_txn_new();
  conclave_txn_put(txn, CONCLAVE_THEN, CONCLAVE_STR("k"), CONCLAVE_STR("t"), 0);
  return txn;
}

static void check_committed(conclave_txn_result* result) {
  CHECK(conclave_txn_result_succeeded(result) && conclave_txn_result_size(result) == 1);
  conclave_txn_result_free(result);
}

static void check_count(conclave_kv_result* result, int64_t count) {
  CHECK(result != NULL && conclave_kv_result_count(result) == count);
  conclave_kv_result_free(result);
}

static void check_item(conclave_item* item, const char* value) {
  CHECK(same(conclave_item_value(item), value));
  conclave_item_free(item);
}

void start_keys_and_watch(const char* endpoint) {
  conclave_error error;
  call pending = new_call();
  conclave_client* client = client_of(endpoint);
  const conclave_str key = CONCLAVE_STR("k");
  conclave_watch* watch = NULL;
  conclave_watch_options watched = CONCLAVE_WATCH_OPTIONS_INIT;
  watched.key = key;
  OK(conclave_watch_open(client, &watched, &watch, &error));
  RUN(watch_wait_ready, watch, -1, NULL, on_done);
  EXPECT(CONCLAVE_DEADLINE_EXCEEDED, watch_next, watch, 20, NULL, on_watch_batch);

  check_count(RUN(put, client, key, CONCLAVE_STR("v"), NULL, on_kv_result), 0);
  conclave_watch_batch* batch = RUN(watch_next, watch, -1, NULL, on_watch_batch);
  CHECK(same(conclave_watch_batch_at(batch, 0)->kv->value, "v"));
  conclave_watch_batch_free(batch);
  check_count(RUN(get, client, key, NULL, on_kv_result), 1);
  check_count(RUN(delete, client, key, NULL, on_kv_result), 1);
  check_count(RUN(get, client, key, NULL, on_kv_result), 0);
  conclave_txn* txn = put_txn();
  check_committed(RUN(commit, client, txn, -1, NULL, on_txn_result));
  conclave_range_options range = CONCLAVE_RANGE_OPTIONS_INIT;
  range.key = key;
  check_count(RUN(range, client, &range, on_kv_result), 1);

  conclave_get_options future = CONCLAVE_GET_OPTIONS_INIT;
  future.revision = 1000000;
  EXPECT(CONCLAVE_OUT_OF_RANGE, get, client, key, &future, on_kv_result);
  CHECK(pending.error.outcome == CONCLAVE_NEVER_WORKS);

  // A call that is refused never runs its callback, which free_call checks.
  future.struct_size = 0;
  CHECK(conclave_get_start(client, key, &future, on_kv_result, &pending, &error) == CONCLAVE_INVALID_ARGUMENT);
  conclave_txn_put(txn, 7, key, key, 0);
  CHECK(conclave_commit_start(client, txn, -1, NULL, on_txn_result, &pending, &error) == CONCLAVE_INVALID_ARGUMENT);
  CHECK(conclave_range_start(client, NULL, on_kv_result, &pending, &error) == CONCLAVE_INVALID_ARGUMENT);
  CHECK(conclave_get_start(NULL, key, NULL, on_kv_result, &pending, &error) == CONCLAVE_INVALID_ARGUMENT);
  CHECK(conclave_watch_next_start(watch, -1, NULL, NULL, &pending, &error) == CONCLAVE_INVALID_ARGUMENT);

  conclave_txn_free(txn);
  conclave_watch_free(watch);
  conclave_client_free(client);
  free_call(&pending);
}

void start_locks(const char* endpoint) {
  conclave_error error;
  call pending = new_call();
  conclave_client* client = client_of(endpoint);
  conclave_txn* txn = put_txn();
  conclave_session* session = RUN(session_open, client, NULL, on_session);
  RUN(session_wait_ready, session, -1, NULL, on_done);
  const conclave_str names[] = {CONCLAVE_STR("a"), CONCLAVE_STR("b")};

  conclave_lock* lock = RUN(mutex_lock, session, names[0], -1, NULL, on_lock);
  CHECK(RUN(mutex_try_lock, session, names[0], -1, NULL, on_lock) == NULL);
  CHECK(RUN(multi_mutex_try_lock, session, names, 2, -1, NULL, on_multi_lock) == NULL);
  conclave_stop* stop = conclave_stop_new();
  OK(conclave_multi_mutex_lock_start(session, names, 2, -1, stop, on_multi_lock, &pending, &error));
  conclave_stop_request(stop);
  conclave_stop_free(stop);
  await_call(&pending, CONCLAVE_CANCELLED, __LINE__);
  check_committed(RUN(lock_commit, lock, txn, -1, NULL, on_txn_result));
  CHECK(conclave_lock_held(lock));
  check_committed(RUN(lock_commit_and_unlock, lock, txn, -1, NULL, on_txn_result));
  EXPECT(CONCLAVE_ABORTED, lock_commit, lock, txn, -1, NULL, on_txn_result);
  conclave_lock_free(lock);

  conclave_multi_lock* both = RUN(multi_mutex_lock, session, names, 2, -1, NULL, on_multi_lock);
  check_committed(RUN(multi_lock_commit, both, txn, -1, NULL, on_txn_result));
  RUN(multi_lock_unlock, both, -1, NULL, on_done);
  CHECK(!conclave_multi_lock_held(both));
  conclave_multi_lock_free(both);
  both = RUN(multi_mutex_try_lock, session, names, 2, -1, NULL, on_multi_lock);
  OK(conclave_multi_lock_commit_and_unlock_start(both, txn, -1, NULL, on_txn_result, &pending, &error));
  conclave_multi_lock_free(both);  // the pending commit is still applied
  check_committed(await_call(&pending, CONCLAVE_OK, __LINE__));

  const conclave_str shared = CONCLAVE_STR("rw");
  lock = RUN(shared_mutex_lock_shared, session, shared, -1, NULL, on_lock);
  conclave_lock* reader = RUN(shared_mutex_try_lock_shared, session, shared, -1, NULL, on_lock);
  CHECK(reader != NULL && RUN(shared_mutex_try_lock, session, shared, -1, NULL, on_lock) == NULL);
  EXPECT(CONCLAVE_DEADLINE_EXCEEDED, shared_mutex_lock, session, shared, 20, NULL, on_lock);
  RUN(lock_unlock, lock, -1, NULL, on_done);
  CHECK(!conclave_lock_held(lock));
  conclave_lock_free(lock);
  conclave_lock_free(reader);

  lock = RUN(semaphore_acquire, session, CONCLAVE_STR("s"), 1, -1, NULL, on_lock);
  CHECK(RUN(semaphore_try_acquire, session, CONCLAVE_STR("s"), 1, -1, NULL, on_lock) == NULL);
  CHECK(conclave_lock_held(lock));
  RUN(session_close, session, -1, NULL, on_done);
  CHECK(!conclave_lock_held(lock));

  conclave_lock_free(lock);
  conclave_txn_free(txn);
  conclave_session_free(session);
  conclave_client_free(client);
  free_call(&pending);
}

void start_election(const char* endpoint) {
  conclave_error error;
  call pending = new_call();
  conclave_client* client = client_of(endpoint);
  conclave_txn* txn = put_txn();
  conclave_session* session = RUN(session_open, client, NULL, on_session);
  conclave_leadership* term =
      RUN(election_campaign, session, CONCLAVE_STR("e"), CONCLAVE_STR("first"), -1, NULL, on_leadership);
  RUN(leadership_proclaim, term, CONCLAVE_STR("second"), -1, NULL, on_done);
  check_committed(RUN(leadership_commit, term, txn, -1, NULL, on_txn_result));

  conclave_leader_view* view = NULL;
  conclave_leader_view_options options = CONCLAVE_LEADER_VIEW_OPTIONS_INIT;
  options.election = CONCLAVE_STR("e");
  OK(conclave_leader_view_open(client, &options, &view, &error));
  RUN(leader_view_wait_ready, view, -1, NULL, on_done);
  conclave_leader* leader = conclave_leader_view_leader(view);
  CHECK(same(conclave_leader_value(leader), "second"));
  RUN(leadership_resign, term, -1, NULL, on_done);
  EXPECT(CONCLAVE_ABORTED, leadership_commit, term, txn, -1, NULL, on_txn_result);

  conclave_leader_free(leader);
  conclave_leader_view_free(view);
  conclave_leadership_free(term);
  conclave_txn_free(txn);
  conclave_session_free(session);
  conclave_client_free(client);
  free_call(&pending);
}

void start_leases(const char* endpoint) {
  call pending = new_call();
  conclave_client* client = client_of(endpoint);
  EXPECT(CONCLAVE_INVALID_ARGUMENT, lease_grant, client, 0, -1, NULL, on_lease);
  RUN(lease_grant, client, 600, -1, NULL, on_lease);
  const int64_t lease = pending.lease;
  CHECK(lease != 0 && pending.value == 600);
  /* The leader reads its clock once per step, so a query in the step of the grant returns the whole TTL. */
  RUN(lease_grant, client, 60, -1, NULL, on_lease);
  RUN(lease_time_to_live, client, lease, -1, NULL, on_lease);
  CHECK(pending.lease == lease && pending.value > 500 && pending.value < 600);
  conclave_stop* stop = conclave_stop_new();
  conclave_stop_request(stop);
  EXPECT(CONCLAVE_CANCELLED, lease_revoke, client, lease, -1, stop, on_done);
  RUN(lease_keep_alive, client, lease, -1, NULL, on_lease);
  CHECK(pending.lease == lease && pending.value == 600);

  RUN(lease_revoke, client, lease, -1, NULL, on_done);
  EXPECT(CONCLAVE_NOT_FOUND, lease_revoke, client, lease, -1, NULL, on_done);
  EXPECT(CONCLAVE_NOT_FOUND, lease_keep_alive, client, lease, -1, NULL, on_lease);
  EXPECT(CONCLAVE_NOT_FOUND, lease_time_to_live, client, lease, -1, NULL, on_lease);
  CHECK(pending.lease == 0 && pending.value == 0);
  CHECK(conclave_lease_grant_start(NULL, 60, -1, NULL, on_lease, &pending, NULL) == CONCLAVE_INVALID_ARGUMENT);

  conclave_stop_free(stop);
  conclave_client_free(client);
  free_call(&pending);
}

void start_try_campaign(const char* endpoint) {
  conclave_error error;
  call pending = new_call();
  conclave_client* client = client_of(endpoint);
  conclave_session* session = RUN(session_open, client, NULL, on_session);
  conclave_session* rival = RUN(session_open, client, NULL, on_session);
  const conclave_str name = CONCLAVE_STR("e");
  conclave_leadership* term = RUN(election_try_campaign, session, name, CONCLAVE_STR("a"), -1, NULL, on_leadership);
  CHECK(conclave_leadership_held(term));
  CHECK(RUN(election_try_campaign, session, name, CONCLAVE_STR("b"), -1, NULL, on_leadership) == NULL);
  CHECK(RUN(election_try_campaign, rival, name, CONCLAVE_STR("c"), -1, NULL, on_leadership) == NULL);
  conclave_leadership_free(term);
  term = RUN(election_try_campaign, rival, name, CONCLAVE_STR("d"), -1, NULL, on_leadership);
  conclave_leader* leader = NULL;
  OK(conclave_election_leader(session, name, -1, NULL, &leader, &error));
  CHECK(same(conclave_leader_value(leader), "d") && conclave_leader_token(leader) == conclave_leadership_token(term));

  conclave_leader_free(leader);
  conclave_leadership_free(term);
  conclave_session_free(rival);
  conclave_session_free(session);
  conclave_client_free(client);
  free_call(&pending);
}

static void consume_item(conclave_item* item, const conclave_error* error, void* user) {
  check_item(item, "v");
  on_done(error, user);
}

static void consume_batch(conclave_watch_batch* batch, const conclave_error* error, void* user) {
  CHECK(same(conclave_watch_batch_at(batch, 0)->kv->value, "v"));
  conclave_watch_batch_free(batch);
  on_done(error, user);
}

void start_inline(const char* endpoint) {
  conclave_error error;
  const conclave_str name = CONCLAVE_STR("k");
  for (int has_field = 0; has_field < 2; ++has_field) {
    call pending = new_call();
    conclave_client* client = NULL;
    conclave_client_options options = CONCLAVE_CLIENT_OPTIONS_INIT;
    options.endpoints = conclave_str_of(endpoint);
    options.inline_done = 1;
    if (!has_field) options.struct_size = offsetof(conclave_client_options, inline_done);
    OK(conclave_client_open(&options, &client, &error));

    conclave_get_options stopped = CONCLAVE_GET_OPTIONS_INIT;
    stopped.stop = conclave_stop_new();
    conclave_stop_request(stopped.stop);
    EXPECT(CONCLAVE_CANCELLED, get, client, name, &stopped, on_kv_result);
    CHECK((pthread_equal(pending.thread, pthread_self()) != 0) == has_field);

    conclave_watch* watch = NULL;
    conclave_watch_options watched = CONCLAVE_WATCH_OPTIONS_INIT;
    watched.key = name;
    OK(conclave_watch_open(client, &watched, &watch, &error));
    RUN(watch_wait_ready, watch, -1, NULL, on_done);
    OK(conclave_put(client, name, CONCLAVE_STR("v"), NULL, NULL, &error));
    RUN(watch_next, watch, -1, NULL, consume_batch);
    RUN(queue_push, client, name, CONCLAVE_STR("v"), -1, NULL, on_done);
    RUN(queue_pop, client, name, -1, NULL, consume_item);

    conclave_stop_free(stopped.stop);
    conclave_watch_free(watch);
    conclave_client_free(client);
    free_call(&pending);
  }
}

void start_queues_and_barriers(const char* endpoint) {
  call pending = new_call();
  conclave_client* client = client_of(endpoint);
  const conclave_str queue = CONCLAVE_STR("q");
  RUN(queue_push, client, queue, CONCLAVE_STR("job"), -1, NULL, on_done);
  check_item(RUN(queue_pop, client, queue, -1, NULL, on_item), "job");
  CHECK(RUN(queue_try_pop, client, queue, -1, NULL, on_item) == NULL);
  const conclave_str tickets = CONCLAVE_STR("p");
  RUN(priority_queue_push, client, tickets, CONCLAVE_STR("late"), 2, -1, NULL, on_done);
  RUN(priority_queue_push, client, tickets, CONCLAVE_STR("early"), 1, -1, NULL, on_done);
  check_item(RUN(priority_queue_pop, client, tickets, -1, NULL, on_item), "early");
  check_item(RUN(priority_queue_try_pop, client, tickets, -1, NULL, on_item), "late");

  RUN(counter_add, client, CONCLAVE_STR("c"), 7, -1, NULL, on_count);
  CHECK(pending.value == 7);
  EXPECT(CONCLAVE_OUT_OF_RANGE, counter_add, client, CONCLAVE_STR("c"), INT64_MAX, -1, NULL, on_count);
  CHECK(pending.value == 0);

  const conclave_str barrier = CONCLAVE_STR("b");
  RUN(barrier_hold, client, barrier, 0, -1, NULL, on_done);
  EXPECT(CONCLAVE_DEADLINE_EXCEEDED, barrier_wait, client, barrier, 20, NULL, on_done);
  RUN(barrier_release, client, barrier, -1, NULL, on_done);
  RUN(barrier_wait, client, barrier, -1, NULL, on_done);
  conclave_session* session = RUN(session_open, client, NULL, on_session);
  conclave_presence* presence = RUN(double_barrier_enter, session, CONCLAVE_STR("d"), 1, -1, NULL, on_presence);
  CHECK(conclave_presence_held(presence));
  RUN(presence_leave, presence, -1, NULL, on_done);
  CHECK(!conclave_presence_held(presence));

  conclave_presence_free(presence);
  conclave_session_free(session);
  conclave_client_free(client);
  free_call(&pending);
}

static int is_idle(void* user) {
  told_say(user, 1);
  return 1;
}

void start_registration(const char* endpoint) {
  conclave_error error;
  call pending = new_call();
  conclave_client* client = client_of(endpoint);
  conclave_registration* self = NULL;
  conclave_service_options service = CONCLAVE_SERVICE_OPTIONS_INIT;
  service.service = CONCLAVE_STR("orders");
  service.address = CONCLAVE_STR("127.0.0.1");
  service.port = 80;
  service.idle = is_idle;
  service.user = told_new();
  OK(conclave_register(client, &service, &self, &error));
  RUN(registration_wait_ready, self, -1, NULL, on_done);
  RUN(registration_set_weight, self, 7, -1, NULL, on_done);
  CHECK(conclave_registration_set_weight_start(self, -1, -1, NULL, on_done, &pending, &error) ==
        CONCLAVE_INVALID_ARGUMENT);
  const conclave_pair metadata = {CONCLAVE_STR("rack"), CONCLAVE_STR("r12")};
  RUN(registration_set_metadata, self, &metadata, 1, -1, NULL, on_done);

  conclave_discovery* discovery = NULL;
  conclave_discovery_options options = CONCLAVE_DISCOVERY_OPTIONS_INIT;
  options.service = service.service;
  OK(conclave_discovery_open(client, &options, &discovery, &error));
  RUN(discovery_wait_ready, discovery, -1, NULL, on_done);
  conclave_instances* instances = conclave_discovery_snapshot(discovery);
  const conclave_instance* instance = conclave_instances_at(instances, 0);
  CHECK(instance != NULL && instance->weight == 7 && instance->metadata_count == 1);

  RUN(registration_drain, self, 10 * (int64_t)LIMIT_MS, NULL, on_done);
  CHECK(told_times(service.user) > 0 && conclave_registration_state(self) == CONCLAVE_GONE);

  conclave_instances_free(instances);
  conclave_discovery_free(discovery);
  conclave_registration_free(self);
  conclave_client_free(client);
  told_free(service.user);
  free_call(&pending);
}

static void check_failed(call* self) {
  told_wait(self->completions, ++self->started);
  CHECK(self->error.code != CONCLAVE_OK && self->handle == NULL);
}

void start_completes_when_the_client_ends(const char* endpoint) {
  conclave_error error;
  for (int closes = 0; closes < 2; ++closes) {
    call pending = new_call();
    call popping = new_call();
    conclave_client* client = client_of(endpoint);
    conclave_session* session = RUN(session_open, client, NULL, on_session);
    const conclave_str name = closes ? CONCLAVE_STR("closed") : CONCLAVE_STR("freed");
    conclave_lock* lock = RUN(mutex_lock, session, name, -1, NULL, on_lock);
    OK(conclave_mutex_lock_start(session, name, -1, NULL, on_lock, &pending, &error));
    OK(conclave_queue_pop_start(client, CONCLAVE_STR("empty"), -1, NULL, on_item, &popping, &error));
    if (closes) {
      OK(conclave_client_close(client, -1, &error));
      check_failed(&pending);
      EXPECT(CONCLAVE_FAILED_PRECONDITION, get, client, name, NULL, on_kv_result);
    }
    conclave_session_free(session);
    if (!closes) check_failed(&pending);
    CHECK(conclave_lock_held(lock) == !closes);  // the lock keeps its lease
    conclave_lock_free(lock);
    conclave_client_free(client);
    CHECK(told_times(popping.completions) == 1);  // by the time that the last handle is freed
    check_failed(&popping);
    free_call(&popping);
    free_call(&pending);
  }
}
