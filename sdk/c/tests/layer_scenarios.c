// Layers and secrets. The working directory has orders.key, right.age for that key, and wrong.age for another one.
#include "scenarios.h"

static void put_age_file(conclave_client* client, const char* path) {
  conclave_error error;
  char text[1024] = {0};
  FILE* file = fopen(path, "r");
  CHECK(file != NULL && fread(text, 1, sizeof text - 1, file) > 0 && fclose(file) == 0);
  OK(conclave_put(client, CONCLAVE_STR("config/orders/app.yaml.age"), conclave_str_of(text), NULL, NULL, &error));
}

static int has_only_document(const conclave_config* config, const char* expected) {
  conclave_config_set* set = conclave_config_snapshot(config);
  conclave_str text;
  const int found = conclave_config_set_size(set) == 1 &&
                    conclave_config_set_find(set, CONCLAVE_STR("app.yaml"), &text) && same(text, expected);
  conclave_config_set_free(set);
  return found;
}

static void on_layer_changed(const conclave_config_set* before, const conclave_config_set* now, void* user) {
  (void)before;
  (void)now;
  told_say(user, CONCLAVE_OK);
}

static void on_layer_rejected(int64_t revision, const conclave_error* why, void* user) {
  (void)revision;
  CHECK(strstr(why->message, "config/orders/app.yaml.age: cannot decrypt it") != NULL);
  told_say(user, why->code);
}

void config_layers(const char* endpoint) {
  conclave_error error;
  conclave_client* client = client_of(endpoint);
  const conclave_str shared = CONCLAVE_STR("config/common/app.yaml");
  OK(conclave_put(client, shared, CONCLAVE_STR("db: {host: a, pool: 1}"), NULL, NULL, &error));
  OK(conclave_put(client, CONCLAVE_STR("config/orders/app.yaml"), CONCLAVE_STR("db: {pool: 2}"), NULL, NULL, &error));
  put_age_file(client, "right.age");

  told* events = told_new();
  const conclave_str inherits[] = {CONCLAVE_STR("config/common/"), CONCLAVE_STR("config/empty/")};
  conclave_config* config = NULL;
  conclave_config_options options = CONCLAVE_CONFIG_OPTIONS_INIT;
  options.prefix = CONCLAVE_STR("config/orders/");
  options.timeout_ms = LIMIT_MS;
  options.on_change = on_layer_changed;
  options.on_rejected = on_layer_rejected;
  options.user = events;
  options.identity_file = CONCLAVE_STR("orders.key");
  options.inherits_count = 2;
  CHECK(conclave_config_open(client, &options, &config, &error) == CONCLAVE_INVALID_ARGUMENT);
  options.inherits = inherits;
  OK(conclave_config_open(client, &options, &config, &error));
  CHECK(has_only_document(config, "db:\n  host: a\n  pool: 2\n  password: hunter2\n"));

  OK(conclave_put(client, shared, CONCLAVE_STR("db: {host: b}"), NULL, NULL, &error));
  told_wait(events, CONCLAVE_OK);
  put_age_file(client, "wrong.age");
  told_wait(events, CONCLAVE_PERMISSION_DENIED);
  CHECK(has_only_document(config, "db:\n  host: b\n  pool: 2\n  password: hunter2\n"));

  conclave_config_free(config);
  told_free(events);
  conclave_client_free(client);
}
