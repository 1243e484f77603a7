#include <time.h>
#include <unistd.h>

#include "scenarios.h"

typedef struct {
  told* code;
  conclave_lock* lock;
} acquisition;

static void on_acquired(conclave_lock* lock, const conclave_error* error, void* user) {
  acquisition* self = user;
  self->lock = lock;
  told_say(self->code, error->code);
}

// Waits for the callback, checks its code and returns its lock.
static conclave_lock* finish(acquisition* self, conclave_code code) {
  told_wait(self->code, code);
  CHECK(told_times(self->code) == 1 && (self->lock != NULL) == (code == CONCLAVE_OK));
  told_free(self->code);
  self->code = told_new();
  return self->lock;
}

static conclave_contenders* wait_for_contenders(conclave_session* session, conclave_str name, size_t count) {
  conclave_error error;
  const time_t deadline = time(NULL) + LIMIT_MS / 1000;
  for (;;) {
    conclave_contenders* all = NULL;
    OK(conclave_mutex_contenders(session, name, -1, NULL, &all, &error));
    if (conclave_contenders_size(all) == count) return all;
    conclave_contenders_free(all);
    CHECK(time(NULL) < deadline);
  }
}

void async_mutex_and_contenders(const char* endpoint) {
  conclave_error error;
  conclave_client* client = client_of(endpoint);
  const conclave_str name = CONCLAVE_STR("m");
  conclave_session* first = NULL;
  conclave_session* second = NULL;
  OK(conclave_session_open(client, NULL, &first, &error));
  OK(conclave_session_open(client, NULL, &second, &error));
  const time_t start = time(NULL);
  conclave_lock* held = NULL;
  OK(conclave_mutex_lock(first, name, LIMIT_MS, NULL, &held, &error));

  acquisition pending = {told_new(), NULL};
  OK(conclave_mutex_lock_start(second, name, -1, NULL, on_acquired, &pending, &error));
  conclave_contenders* all = wait_for_contenders(first, name, 2);
  const conclave_contender* holder = conclave_contenders_at(all, 0);
  const conclave_contender* waiter = conclave_contenders_at(all, 1);
  CHECK(holder->holds && holder->token == conclave_lock_token(held) && holder->lease == conclave_session_lease(first));
  CHECK(holder->pid == getpid() && holder->host.size > 0 && holder->since_ms / 1000 >= start);
  CHECK(!waiter->holds && conclave_contenders_at(all, 2) == NULL && told_times(pending.code) == 0);
  conclave_lock_free(held);
  held = finish(&pending, CONCLAVE_OK);
  CHECK(conclave_lock_token(held) == waiter->token);
  conclave_contenders_free(all);
  conclave_lock_free(held);
  conclave_session_free(second);
  conclave_session_free(first);
  conclave_client_free(client);
  CHECK(told_times(pending.code) == 0);
  told_free(pending.code);
}

void async_shared_mutex_and_semaphore(const char* endpoint) {
  conclave_error error;
  conclave_client* client = client_of(endpoint);
  conclave_session* session = NULL;
  OK(conclave_session_open(client, NULL, &session, &error));
  acquisition pending = {told_new(), NULL};
  conclave_contenders* all = NULL;

  OK(conclave_shared_mutex_lock_shared_start(session, CONCLAVE_STR("rw"), -1, NULL, on_acquired, &pending, &error));
  conclave_lock* reader = finish(&pending, CONCLAVE_OK);
  OK(conclave_shared_mutex_contenders(session, CONCLAVE_STR("rw"), -1, NULL, &all, &error));
  CHECK(conclave_contenders_size(all) == 1 && conclave_contenders_at(all, 0)->shared);
  conclave_contenders_free(all);
  conclave_lock_free(reader);

  conclave_lock* permits[2];
  for (int i = 0; i < 2; ++i) {
    OK(conclave_semaphore_acquire_start(session, CONCLAVE_STR("s"), 2, -1, NULL, on_acquired, &pending, &error));
    permits[i] = finish(&pending, CONCLAVE_OK);
  }
  OK(conclave_semaphore_contenders(session, CONCLAVE_STR("s"), 2, -1, NULL, &all, &error));
  CHECK(conclave_contenders_size(all) == 2 && conclave_contenders_at(all, 1)->holds);
  conclave_contenders_free(all);
  for (int i = 0; i < 2; ++i) conclave_lock_free(permits[i]);
  conclave_session_free(session);
  conclave_client_free(client);
  told_free(pending.code);
}
