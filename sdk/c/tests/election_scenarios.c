#include <pthread.h>

#include "scenarios.h"

#define NAME CONCLAVE_STR("elections/scheduler")

// Reports the first byte of the leader's value, or 0 if there is no leader.
static void report_leader(const conclave_leader* now, void* user) {
  told_say(user, now != NULL ? conclave_leader_value(now).data[0] : 0);
}

static void report_loss(void* user) { told_say(user, 1); }

typedef struct {
  conclave_session* session;
  conclave_leadership* leadership;
} successor;

static void* campaign_as_successor(void* argument) {
  conclave_error error;
  successor* self = argument;
  OK(conclave_election_campaign(self->session, NAME, CONCLAVE_STR("c"), LIMIT_MS, NULL, &self->leadership, &error));
  return NULL;
}

void election_changes_leader(const char* endpoint) {
  conclave_error error;
  conclave_client* client = client_of(endpoint);
  conclave_session* session = NULL;
  successor next = {NULL, NULL};
  OK(conclave_session_open(client, NULL, &session, &error));
  OK(conclave_session_open(client, NULL, &next.session, &error));

  told* observed = told_new();
  conclave_leader_view* view = NULL;
  conclave_leader_view_options options = CONCLAVE_LEADER_VIEW_OPTIONS_INIT;
  CHECK(conclave_leader_view_open(client, &options, &view, &error) == CONCLAVE_INVALID_ARGUMENT);
  options.election = NAME;
  options.on_change = report_leader;
  options.user = observed;
  OK(conclave_leader_view_open(client, &options, &view, &error));
  OK(conclave_leader_view_wait_ready(view, LIMIT_MS, &error));
  told_wait(observed, 0);
  conclave_leader* leader = NULL;
  OK(conclave_election_leader(session, NAME, -1, NULL, &leader, &error));
  CHECK(leader == NULL && conclave_leader_view_leader(view) == NULL);

  conclave_leadership* first = NULL;
  OK(conclave_election_campaign(session, NAME, CONCLAVE_STR("a"), LIMIT_MS, NULL, &first, &error));
  told_wait(observed, 'a');
  OK(conclave_leadership_proclaim(first, CONCLAVE_STR("b"), -1, &error));
  told_wait(observed, 'b');
  OK(conclave_election_leader(next.session, NAME, -1, NULL, &leader, &error));
  CHECK(same(conclave_leader_value(leader), "b") && conclave_leadership_held(first));
  CHECK(conclave_leader_token(leader) == conclave_leadership_token(first));
  CHECK(conclave_leader_lease(leader) == conclave_session_lease(session));
  const conclave_str key = conclave_leadership_key(first);
  CHECK(conclave_leader_key(leader).size == key.size &&
        memcmp(conclave_leader_key(leader).data, key.data, key.size) == 0);
  conclave_leader_free(leader);

  CHECK(conclave_election_campaign(next.session, NAME, CONCLAVE_STR("x"), 100, NULL, &next.leadership, &error) ==
        CONCLAVE_DEADLINE_EXCEEDED);
  CHECK(next.leadership == NULL);
  pthread_t thread;
  CHECK(pthread_create(&thread, NULL, campaign_as_successor, &next) == 0);
  OK(conclave_leadership_resign(first, -1, &error));
  CHECK(pthread_join(thread, NULL) == 0);
  CHECK(!conclave_leadership_held(first));
  CHECK(conclave_leadership_token(next.leadership) > conclave_leadership_token(first));
  told_wait(observed, 'c');
  leader = conclave_leader_view_leader(view);
  CHECK(conclave_leader_token(leader) == conclave_leadership_token(next.leadership));
  conclave_leader_free(leader);

  conclave_leadership_free(next.leadership);
  told_wait(observed, 0);
  conclave_leadership_free(first);
  conclave_leader_view_free(view);
  conclave_session_free(next.session);
  conclave_session_free(session);
  conclave_client_free(client);
  told_free(observed);
}

void leadership_is_lost(const char* endpoint) {
  conclave_error error;
  conclave_client* client = client_of(endpoint);
  conclave_session* session = NULL;
  conclave_leadership* leadership = NULL;
  OK(conclave_session_open(client, NULL, &session, &error));
  OK(conclave_election_campaign(session, NAME, CONCLAVE_STR("a"), LIMIT_MS, NULL, &leadership, &error));
  told* lost = told_new();
  conclave_leadership_on_lost(leadership, report_loss, lost);
  conclave_txn* txn = conclave_txn_new();
  conclave_txn_put(txn, CONCLAVE_THEN, CONCLAVE_STR("state"), CONCLAVE_STR("done"), 0);
  conclave_txn_result* result = NULL;
  OK(conclave_leadership_commit(leadership, txn, -1, NULL, &result, &error));
  CHECK(conclave_txn_result_succeeded(result) && told_times(lost) == 0);
  conclave_txn_result_free(result);

  OK(conclave_delete(client, conclave_leadership_key(leadership), NULL, NULL, &error));
  told_wait(lost, 1);
  CHECK(!conclave_leadership_held(leadership));
  CHECK(conclave_leadership_commit(leadership, txn, -1, NULL, NULL, &error) == CONCLAVE_ABORTED);
  CHECK(conclave_leadership_proclaim(leadership, CONCLAVE_STR("b"), -1, &error) == CONCLAVE_ABORTED);
  CHECK(conclave_leadership_resign(leadership, -1, &error) == CONCLAVE_ABORTED);
  conclave_leadership_on_lost(leadership, report_loss, lost); /* Runs at once. */
  CHECK(told_times(lost) == 2);
  conclave_txn_free(txn);
  conclave_leadership_free(leadership);
  conclave_session_free(session);
  conclave_client_free(client);
  told_free(lost);
}
