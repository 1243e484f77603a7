// The files named here are in the working directory, where c_process_test.cc creates them.
#include "scenarios.h"

// Returns the result of a put through a new client.
static conclave_code put_with(const conclave_client_options* options) {
  conclave_error error;
  conclave_client* client = NULL;
  OK(conclave_client_open(options, &client, &error));
  const conclave_code code = conclave_put(client, CONCLAVE_STR("k"), CONCLAVE_STR("v"), NULL, NULL, &error);
  conclave_client_free(client);
  return code;
}

void mutual_tls(const char* endpoint) {
  conclave_client_options options = CONCLAVE_CLIENT_OPTIONS_INIT;
  options.endpoints = conclave_str_of(endpoint + strlen("https://")); /* The TLS options imply the scheme. */
  options.ca_file = CONCLAVE_STR("cert.pem");
  options.cert_file = CONCLAVE_STR("cert.pem");
  options.key_file = CONCLAVE_STR("key.pem");
  options.server_name = CONCLAVE_STR("etcd.test");
  CHECK(put_with(&options) == CONCLAVE_OK);

  options.call_timeout_ms = 300;
  conclave_client_options wrong = options;
  wrong.server_name = CONCLAVE_STR("other.test");
  CHECK(put_with(&wrong) != CONCLAVE_OK);
  wrong = options;
  wrong.cert_file = wrong.key_file = CONCLAVE_STR("");
  CHECK(put_with(&wrong) != CONCLAVE_OK);
}

void password_login(const char* endpoint) {
  conclave_client_options options = CONCLAVE_CLIENT_OPTIONS_INIT;
  options.endpoints = conclave_str_of(endpoint);
  options.call_timeout_ms = LIMIT_MS;
  options.user_name = CONCLAVE_STR("root");
  options.password = CONCLAVE_STR("wrong");
  CHECK(put_with(&options) == CONCLAVE_INVALID_ARGUMENT);
  options.password = CONCLAVE_STR("secret");
  CHECK(put_with(&options) == CONCLAVE_OK);
  options.password = CONCLAVE_STR("");
  options.password_file = CONCLAVE_STR("password");
  CHECK(put_with(&options) == CONCLAVE_OK);

  /* The struct of release 0.1 ends before these fields, so the client does not log in. */
  options.struct_size = offsetof(conclave_client_options, ca_file);
  CHECK(put_with(&options) == CONCLAVE_INVALID_ARGUMENT);
}

static void report_added_endpoint(conclave_log_level level, conclave_str line, void* user) {
  static const char prefix[] = "added endpoint ";
  if (line.size > strlen(prefix) && memcmp(line.data, prefix, strlen(prefix)) == 0) told_say(user, level);
}

void follows_members(const char* endpoint) {
  conclave_error error;
  conclave_client* client = NULL;
  told* added = told_new();
  char alias[64]; /* The member advertises 127.0.0.1. */
  CHECK(snprintf(alias, sizeof alias, " localhost%s, ", strrchr(endpoint, ':')) > 0);
  conclave_client_options options = CONCLAVE_CLIENT_OPTIONS_INIT;
  options.endpoints = conclave_str_of(alias);
  options.follow_members = 1;
  options.log = report_added_endpoint;
  options.user = added;
  OK(conclave_client_open(&options, &client, &error));
  told_wait(added, CONCLAVE_LOG_INFO);
  conclave_client_free(client);
  told_free(added);
}
