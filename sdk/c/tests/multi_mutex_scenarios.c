#include "scenarios.h"

static void on_any_lost(void* user) { told_say(user, 1); }

void multi_mutex_excludes(const char* endpoint) {
  conclave_error error;
  conclave_client* client = client_of(endpoint);
  conclave_session* first = NULL;
  conclave_session* second = NULL;
  OK(conclave_session_open(client, NULL, &first, &error));
  OK(conclave_session_open(client, NULL, &second, &error));
  const conclave_str names[] = {CONCLAVE_STR("locks/b"), CONCLAVE_STR("locks/a")};
  conclave_multi_lock* both = NULL;
  conclave_multi_lock* none = NULL;
  conclave_lock* single = NULL;

  CHECK(conclave_multi_mutex_lock(first, names, 0, -1, NULL, &none, &error) == CONCLAVE_INVALID_ARGUMENT);
  CHECK(conclave_multi_mutex_lock(first, NULL, 2, -1, NULL, &none, &error) == CONCLAVE_INVALID_ARGUMENT);
  CHECK(conclave_multi_mutex_try_lock(NULL, names, 2, -1, NULL, &none, &error) == CONCLAVE_INVALID_ARGUMENT);
  CHECK(conclave_multi_lock_unlock(NULL, -1, &error) == CONCLAVE_INVALID_ARGUMENT);
  CHECK(!conclave_multi_lock_held(NULL) && conclave_multi_lock_token(NULL, names[0]) == 0);

  OK(conclave_multi_mutex_lock(first, names, 2, LIMIT_MS, NULL, &both, &error));
  CHECK(conclave_multi_lock_held(both) && conclave_multi_lock_token(both, names[0]) > 0);
  CHECK(conclave_multi_lock_token(both, CONCLAVE_STR("locks/c")) == 0);
  OK(conclave_mutex_try_lock(second, names[0], -1, NULL, &single, &error));
  OK(conclave_multi_mutex_try_lock(second, names, 2, -1, NULL, &none, &error));
  CHECK(single == NULL && none == NULL);

  conclave_txn* txn = conclave_txn_new();
  conclave_txn_result* result = NULL;
  conclave_txn_put(txn, CONCLAVE_THEN, CONCLAVE_STR("k"), CONCLAVE_STR("v"), 0);
  OK(conclave_multi_lock_commit(both, txn, -1, NULL, NULL, &error));
  CHECK(conclave_multi_lock_held(both));
  OK(conclave_multi_lock_commit_and_unlock(both, txn, -1, NULL, &result, &error));
  CHECK(conclave_txn_result_succeeded(result) && conclave_txn_result_size(result) == 1);
  CHECK(!conclave_multi_lock_held(both));
  OK(conclave_mutex_lock(second, names[1], LIMIT_MS, NULL, &single, &error));
  CHECK(conclave_lock_token(single) > conclave_multi_lock_token(both, names[1]));
  conclave_lock_free(single);
  conclave_multi_lock_free(both);

  OK(conclave_multi_mutex_try_lock(second, names, 2, -1, NULL, &both, &error));
  CHECK(conclave_multi_lock_held(both));
  OK(conclave_multi_lock_unlock(both, -1, &error));
  CHECK(!conclave_multi_lock_held(both));

  conclave_multi_lock_free(both);
  conclave_txn_result_free(result);
  conclave_txn_free(txn);
  conclave_session_free(second);
  conclave_session_free(first);
  conclave_client_free(client);
}

void multi_mutex_is_lost(const char* endpoint) {
  conclave_error error;
  conclave_client* client = client_of(endpoint);
  conclave_session* session = NULL;
  OK(conclave_session_open(client, NULL, &session, &error));
  const conclave_str names[] = {CONCLAVE_STR("locks/a"), CONCLAVE_STR("locks/b")};
  conclave_multi_lock* both = NULL;
  OK(conclave_multi_mutex_lock(session, names, 2, LIMIT_MS, NULL, &both, &error));
  told* lost = told_new();
  conclave_multi_lock_on_lost(both, on_any_lost, lost);

  conclave_delete_options prefix = CONCLAVE_DELETE_OPTIONS_INIT;
  prefix.prefix = 1;
  OK(conclave_delete(client, CONCLAVE_STR("locks/b/"), &prefix, NULL, &error));
  told_wait(lost, 1);
  CHECK(!conclave_multi_lock_held(both));
  conclave_txn* txn = conclave_txn_new();
  conclave_txn_put(txn, CONCLAVE_THEN, CONCLAVE_STR("k"), CONCLAVE_STR("v"), 0);
  CHECK(conclave_multi_lock_commit(both, txn, -1, NULL, NULL, &error) == CONCLAVE_ABORTED);
  CHECK(conclave_multi_lock_unlock(both, -1, &error) == CONCLAVE_ABORTED);

  conclave_txn_free(txn);
  conclave_multi_lock_free(both);
  conclave_session_free(session);
  conclave_client_free(client);
  CHECK(told_times(lost) == 1);
  told_free(lost);
}
