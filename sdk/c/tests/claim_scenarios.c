#include "scenarios.h"

static void on_hold_lost(void* user) { told_say(user, 1); }

void claims(const char* endpoint) {
  conclave_error error;
  conclave_client* client = client_of(endpoint);
  conclave_session* session = NULL;
  OK(conclave_session_open(client, NULL, &session, &error));
  const conclave_str jobs = CONCLAVE_STR("jobs");
  conclave_claim* first = NULL;
  conclave_claim* again = NULL;

  CHECK(conclave_queue_claim(NULL, jobs, -1, NULL, &first, &error) == CONCLAVE_INVALID_ARGUMENT);
  CHECK(conclave_claim_complete(NULL, NULL, -1, NULL, NULL, &error) == CONCLAVE_INVALID_ARGUMENT);
  CHECK(strstr(error.message, "claim: ") != NULL && !conclave_claim_held(NULL) && conclave_claim_value(NULL).size == 0);

  OK(conclave_queue_push(client, jobs, CONCLAVE_STR("order"), -1, &error));
  OK(conclave_queue_claim(session, jobs, LIMIT_MS, NULL, &first, &error));
  CHECK(same(conclave_claim_value(first), "order") && conclave_claim_attempts(first) == 0 &&
        conclave_claim_held(first));
  OK(conclave_queue_try_claim(session, jobs, -1, NULL, &again, &error));
  CHECK(again == NULL);
  OK(conclave_claim_release(first, -1, &error));
  OK(conclave_queue_try_claim(session, jobs, -1, NULL, &again, &error));
  CHECK(conclave_claim_attempts(again) == 1 && conclave_claim_token(again) > conclave_claim_token(first));

  conclave_txn* txn = conclave_txn_new();
  conclave_txn_result* result = NULL;
  conclave_txn_put(txn, CONCLAVE_THEN, CONCLAVE_STR("state"), CONCLAVE_STR("paid"), 0);
  CHECK(conclave_claim_complete(first, txn, -1, NULL, NULL, &error) == CONCLAVE_ABORTED);
  OK(conclave_claim_commit(again, txn, -1, NULL, NULL, &error));
  OK(conclave_claim_complete(again, txn, -1, NULL, &result, &error));
  CHECK(conclave_txn_result_succeeded(result) && conclave_txn_result_size(result) == 1 && !conclave_claim_held(again));
  conclave_claim_free(first);
  OK(conclave_queue_try_claim(session, jobs, -1, NULL, &first, &error));
  CHECK(first == NULL);
  conclave_claim_free(again);

  OK(conclave_priority_queue_push(client, jobs, CONCLAVE_STR("later"), 9, -1, &error));
  OK(conclave_priority_queue_push(client, jobs, CONCLAVE_STR("urgent"), 1, -1, &error));
  OK(conclave_priority_queue_claim(session, jobs, LIMIT_MS, NULL, &first, &error));
  OK(conclave_priority_queue_try_claim(session, jobs, -1, NULL, &again, &error));
  CHECK(same(conclave_claim_value(first), "urgent") && same(conclave_claim_value(again), "later"));
  OK(conclave_claim_complete(first, NULL, -1, NULL, NULL, &error));

  conclave_claim_free(first);
  conclave_claim_free(again);
  conclave_txn_result_free(result);
  conclave_txn_free(txn);
  conclave_session_free(session);
  conclave_client_free(client);
}

void max_hold(const char* endpoint) {
  conclave_error error;
  conclave_client* client = client_of(endpoint);
  conclave_session* session = NULL;
  conclave_session* bounded = NULL;
  OK(conclave_session_open(client, NULL, &session, &error));
  CHECK(conclave_session_with_max_hold(session, 0, &bounded, &error) == CONCLAVE_INVALID_ARGUMENT);
  OK(conclave_session_with_max_hold(session, 50, &bounded, &error));
  const conclave_str name = CONCLAVE_STR("locks/a");
  conclave_lock* hung = NULL;
  conclave_lock* next = NULL;
  conclave_claim* claim = NULL;
  told* lost = told_new();

  OK(conclave_mutex_lock(bounded, name, LIMIT_MS, NULL, &hung, &error));
  OK(conclave_mutex_lock(session, name, LIMIT_MS, NULL, &next, &error));
  CHECK(conclave_lock_unlock(hung, -1, &error) == CONCLAVE_ABORTED &&
        strstr(error.message, "max_hold of 50 ms") != NULL);
  OK(conclave_queue_push(client, CONCLAVE_STR("jobs"), CONCLAVE_STR("order"), -1, &error));
  OK(conclave_queue_claim(bounded, CONCLAVE_STR("jobs"), LIMIT_MS, NULL, &claim, &error));
  conclave_session_free(bounded);
  conclave_claim_on_lost(claim, on_hold_lost, lost);
  told_wait(lost, 1);
  CHECK(!conclave_claim_held(claim) && conclave_lock_held(next));

  conclave_claim_free(claim);
  conclave_lock_free(next);
  conclave_lock_free(hung);
  told_free(lost);
  conclave_session_free(session);
  conclave_client_free(client);
}
