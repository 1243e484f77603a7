// The last key of a prefix is deleted.
#include "scenarios.h"

static void on_emptied(const conclave_config_set* before, const conclave_config_set* now, void* user) {
  (void)before;
  told_say(user, conclave_config_set_size(now) == 0 ? 1 : -1);
}

static void on_empty_rejected(int64_t revision, const conclave_error* why, void* user) {
  (void)revision;
  told_say(user, why->code);
}

void config_emptied(const char* endpoint) {
  conclave_error error;
  conclave_client* client = client_of(endpoint);
  for (int old_caller = 0; old_caller <= 1; ++old_caller) {
    told* events = told_new();
    conclave_config* config = NULL;
    conclave_config_options options = CONCLAVE_CONFIG_OPTIONS_INIT;
    options.prefix = CONCLAVE_STR("config/emptied/");
    options.timeout_ms = LIMIT_MS;
    options.on_change = on_emptied;
    options.on_rejected = on_empty_rejected;
    options.user = events;
    options.allow_empty = 1;
    if (old_caller) options.struct_size = offsetof(conclave_config_options, allow_empty);
    OK(conclave_put(client, CONCLAVE_STR("config/emptied/workers"), CONCLAVE_STR("4"), NULL, NULL, &error));
    OK(conclave_config_open(client, &options, &config, &error));
    OK(conclave_delete(client, CONCLAVE_STR("config/emptied/workers"), NULL, NULL, &error));
    told_wait(events, old_caller ? CONCLAVE_FAILED_PRECONDITION : 1);
    conclave_config_set* set = conclave_config_snapshot(config);
    CHECK(conclave_config_set_size(set) == (old_caller ? 1U : 0U));
    conclave_config_set_free(set);
    conclave_config_free(config);
    told_free(events);
  }
  conclave_client_free(client);
}
