#include "scenarios.h"

static size_t count_keys(conclave_client* client, conclave_str key) {
  conclave_error error;
  conclave_kv_result* result = NULL;
  OK(conclave_get(client, key, NULL, &result, &error));
  const size_t count = conclave_kv_result_size(result);
  conclave_kv_result_free(result);
  return count;
}

void plain_leases(const char* endpoint) {
  conclave_error error;
  conclave_client* client = client_of(endpoint);
  const conclave_str key = CONCLAVE_STR("token");
  int64_t lease = 0;
  int64_t ttl = 0;
  CHECK(conclave_lease_grant(client, 0, -1, NULL, &lease, &ttl, &error) == CONCLAVE_INVALID_ARGUMENT);
  OK(conclave_lease_grant(client, 600, -1, NULL, &lease, &ttl, &error));
  CHECK(lease != 0 && ttl == 600);
  conclave_put_options options = CONCLAVE_PUT_OPTIONS_INIT;
  options.lease = lease;
  OK(conclave_put(client, key, CONCLAVE_STR("old"), &options, NULL, &error));
  OK(conclave_lease_keep_alive(client, lease, -1, NULL, &ttl, &error));
  CHECK(ttl == 600);
  int64_t remaining = 0;
  conclave_strings* keys = NULL;
  OK(conclave_lease_time_to_live(client, lease, -1, NULL, &remaining, &ttl, &keys, &error));
  CHECK(remaining > 0 && remaining <= 600 && ttl == 600);
  CHECK(conclave_strings_size(keys) == 1 && same(conclave_strings_at(keys, 0), "token"));
  conclave_strings_free(keys);

  int64_t second = 0;
  conclave_kv_result* result = NULL;
  CHECK(conclave_put_with_ttl(client, key, key, 300, &options, NULL, NULL, &error) == CONCLAVE_INVALID_ARGUMENT);
  options.lease = 0;
  options.prev_kv = 1;
  OK(conclave_put_with_ttl(client, key, CONCLAVE_STR("new"), 300, &options, &second, &result, &error));
  CHECK(same(conclave_kv_result_at(result, 0)->value, "old"));
  conclave_kv_result_free(result);
  OK(conclave_lease_time_to_live(client, second, -1, NULL, NULL, &ttl, NULL, &error));
  CHECK(ttl == 300);

  OK(conclave_lease_revoke(client, lease, -1, NULL, &error));
  CHECK(count_keys(client, key) == 1);
  OK(conclave_lease_revoke(client, second, -1, NULL, &error));
  CHECK(count_keys(client, key) == 0);
  CHECK(conclave_lease_keep_alive(client, lease, -1, NULL, &ttl, &error) == CONCLAVE_NOT_FOUND && ttl == 0);
  conclave_client_free(client);
}

static void count_losses(conclave_session_state_code state, conclave_str why, void* user) {
  (void)why;
  if (state == CONCLAVE_SESSION_LOST) told_say(user, 1);
}

void session_reopens(const char* endpoint) {
  conclave_error error;
  conclave_client* client = client_of(endpoint);
  told* losses = told_new();
  conclave_session* session = NULL;
  conclave_session_options options = CONCLAVE_SESSION_OPTIONS_INIT;
  options.ttl_s = 6;
  options.reopen = 1;
  options.on_state = count_losses;
  options.user = losses;
  OK(conclave_session_open(client, &options, &session, &error));
  conclave_lock* before = NULL;
  OK(conclave_mutex_lock(session, CONCLAVE_STR("m"), LIMIT_MS, NULL, &before, &error));
  const int64_t lease = conclave_session_lease(session);
  OK(conclave_lease_revoke(client, lease, -1, NULL, &error));
  told_wait(losses, 1);

  OK(conclave_session_wait_ready(session, LIMIT_MS, &error));
  CHECK(conclave_session_lease(session) != lease && !conclave_lock_held(before));
  conclave_lock* after = NULL;
  OK(conclave_mutex_lock(session, CONCLAVE_STR("m"), LIMIT_MS, NULL, &after, &error));
  CHECK(conclave_lock_token(after) > conclave_lock_token(before));
  conclave_lock_free(after);
  conclave_lock_free(before);
  conclave_session_free(session);
  conclave_client_free(client);
  told_free(losses);
}
