// A worker of claim_faults_test.py. It runs until it is killed.
#include <conclave_c/conclave.h>
#include <poll.h>
#include <stdio.h>

int main(void) {
  conclave_error error;
  conclave_client* client = NULL;
  conclave_session* session = NULL;
  conclave_claim* job = NULL;
  conclave_session_options options = CONCLAVE_SESSION_OPTIONS_INIT;
  options.timeout_ms = 600000;
  options.ttl_s = 2;
  options.reopen = 1;
  if (!conclave_client_open(NULL, &client, &error) && !conclave_session_open(client, &options, &session, &error)) {
    while (!conclave_queue_claim(session, CONCLAVE_STR("jobs"), -1, NULL, &job, &error)) {
      poll(NULL, 0, 30);
      const conclave_str item = conclave_claim_value(job);
      char key[32];
      char value[32];
      snprintf(key, sizeof key, "done/%.*s", (int)item.size, item.data);
      snprintf(value, sizeof value, "C %d", (int)conclave_claim_attempts(job));
      conclave_txn* result = conclave_txn_new();
      conclave_txn_put(result, CONCLAVE_THEN, conclave_str_of(key), conclave_str_of(value), 0);
      conclave_claim_complete(job, result, -1, NULL, NULL, NULL);
      conclave_txn_free(result);
      conclave_claim_free(job);
    }
  }
  fprintf(stderr, "%s\n", error.message);
  return 1;
}
