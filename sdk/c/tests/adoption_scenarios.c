// Adoption reports and canaries. Release 1 has workers=4, and a canary for zone=a has workers=8.
#include "scenarios.h"

#define RELEASE_DATA "/config-releases/v1/config/orders/#"

static long worker_count(const conclave_config_set* set) {
  conclave_str value;
  return conclave_config_set_find(set, CONCLAVE_STR("workers"), &value) ? value.data[0] - '0' : -1;
}

static long current_workers(const conclave_config* config) {
  conclave_config_set* set = conclave_config_snapshot(config);
  const long workers = worker_count(set);
  conclave_config_set_free(set);
  return workers;
}

static void on_workers(const conclave_config_set* before, const conclave_config_set* now, void* user) {
  (void)before;
  told_say(user, worker_count(now));
}

static int is_reporting(conclave_client* client) {
  conclave_error error;
  conclave_kv_result* result = NULL;
  OK(conclave_get(client, CONCLAVE_STR(RELEASE_DATA "instance/orders-3"), NULL, &result, &error));
  const int found = conclave_kv_result_size(result) == 1;
  conclave_kv_result_free(result);
  return found;
}

void config_adoption(const char* endpoint) {
  conclave_error error;
  conclave_client* client = client_of(endpoint);
  told* changes = told_new();
  conclave_config* config = NULL;
  int canary = -1;
  int drift = -1;
  char id[7];
  const conclave_pair labels[] = {{CONCLAVE_STR("zone"), CONCLAVE_STR("a")}};
  conclave_config_options options = CONCLAVE_CONFIG_OPTIONS_INIT;
  options.prefix = CONCLAVE_STR("config/orders/");
  options.timeout_ms = LIMIT_MS;
  options.on_change = on_workers;
  options.user = changes;
  options.instance_id = CONCLAVE_STR("orders-3");
  options.labels = labels;
  options.labels_count = 1;
  options.adoption = 0;
  CHECK(conclave_config_open(client, &options, &config, &error) == CONCLAVE_INVALID_ARGUMENT);
  CHECK(strstr(error.message, "need adoption") != NULL);
  options.adoption = 1;
  options.adoption_ttl_s = 0;
  CHECK(conclave_config_open(client, &options, &config, &error) == CONCLAVE_INVALID_ARGUMENT);
  CHECK(strstr(error.message, "adoption: ttl") != NULL);
  options.adoption_ttl_s = 60;

  /* Reporting is the default, also for a program compiled before these members existed. */
  conclave_config_options plain = CONCLAVE_CONFIG_OPTIONS_INIT;
  plain.prefix = options.prefix;
  plain.timeout_ms = LIMIT_MS;
  const size_t sizes[] = {offsetof(conclave_config_options, adoption), sizeof plain};
  for (size_t i = 0; i < 2; ++i) {
    plain.struct_size = sizes[i];
    OK(conclave_config_open(client, &plain, &config, &error));
    CHECK(conclave_config_release(config, NULL, NULL) == 1 && conclave_config_instance_id(config, id, sizeof id) != 0);
    conclave_config_free(config);
  }
  plain.adoption = 0;
  OK(conclave_config_open(client, &plain, &config, &error));
  CHECK(current_workers(config) == 4);
  CHECK(conclave_config_release(config, NULL, NULL) == 0 && conclave_config_instance_id(config, id, sizeof id) == 0);
  conclave_config_free(config);

  OK(conclave_config_open(client, &options, &config, &error));
  CHECK(current_workers(config) == 8 && is_reporting(client));
  CHECK(conclave_config_release(config, &canary, &drift) == 2 && canary == 1 && drift == 0);
  CHECK(conclave_config_instance_id(config, id, sizeof id) == 8 && strcmp(id, "orders") == 0);
  conclave_config_free(config);

  options.labels_count = 0;
  OK(conclave_config_open(client, &options, &config, &error));
  OK(conclave_put(client, CONCLAVE_STR("config/orders/workers"), CONCLAVE_STR("5"), NULL, NULL, &error));
  told_wait(changes, 5);
  CHECK(conclave_config_release(config, &canary, &drift) == 1 && canary == 0 && drift == 1);
  conclave_config_free(config);

  CHECK(conclave_config_release(NULL, &canary, &drift) == 0 && drift == 0);
  CHECK(conclave_config_instance_id(NULL, NULL, 0) == 0);
  conclave_client_free(client);
  told_free(changes);
}
