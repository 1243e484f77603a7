#include "scenarios.h"

// Reports the weight of the only instance, or -1.
static void report_weight(const conclave_instances* now, void* user) {
  told_say(user, conclave_instances_size(now) == 1 ? conclave_instances_at(now, 0)->weight : -1);
}

// Adds an instance of unknown health to "mail", which has a usable one.
static void check_standby(conclave_client* client) {
  conclave_error error;
  OK(conclave_put(client, CONCLAVE_STR("/services/mail/b"),
                  CONCLAVE_STR("{\"v\":1,\"address\":\"h\",\"port\":25,\"health_unknown\":true}"), NULL, NULL, &error));
  conclave_discovery* mail = NULL;
  conclave_discovery_options options = CONCLAVE_DISCOVERY_OPTIONS_INIT;
  options.service = CONCLAVE_STR("mail");
  OK(conclave_discovery_open(client, &options, &mail, &error));
  OK(conclave_discovery_wait_ready(mail, LIMIT_MS, &error));
  conclave_instances* list = conclave_discovery_snapshot(mail);
  CHECK(conclave_instances_size(list) == 2);
  const conclave_instance* known = conclave_instances_at(list, 0);
  const conclave_instance* unknown = conclave_instances_at(list, 1);
  CHECK(known->usable && !known->health_unknown && !known->standby);
  CHECK(!unknown->usable && unknown->health_unknown && unknown->standby && !unknown->expiry_protected);
  conclave_instances_free(list);
  conclave_discovery_free(mail);
}

void filter_update_and_list(const char* endpoint) {
  conclave_error error;
  conclave_client* client = client_of(endpoint);
  OK(conclave_put(client, CONCLAVE_STR("/services/pay/plain"), CONCLAVE_STR("10.0.0.8:80"), NULL, NULL, &error));
  OK(conclave_put(client, CONCLAVE_STR("/services/mail/a"), CONCLAVE_STR("10.0.0.9:25"), NULL, NULL, &error));
  conclave_strings* names = NULL;
  OK(conclave_list_services(client, -1, NULL, &names, &error));
  CHECK(conclave_strings_size(names) == 2 && conclave_strings_at(names, 2).data == NULL);
  CHECK(same(conclave_strings_at(names, 0), "mail") && same(conclave_strings_at(names, 1), "pay"));
  conclave_strings_free(names);

  conclave_registration* self = NULL;
  conclave_service_options service = CONCLAVE_SERVICE_OPTIONS_INIT;
  service.service = CONCLAVE_STR("pay");
  service.address = CONCLAVE_STR("10.0.0.7");
  service.port = 8080;
  service.version = CONCLAVE_STR("2.1");
  const conclave_str tags[] = {{"Blue", 4}, {"a,b", 3}, {"BLUE", 4}, {"green", 5}};
  service.tags_count = 2;
  CHECK(conclave_register(client, &service, &self, &error) == CONCLAVE_INVALID_ARGUMENT);
  service.tags = tags;
  OK(conclave_register(client, &service, &self, &error));

  const conclave_pair canary = {{"canary", 6}, {"yes", 3}};
  told* weight = told_new();
  conclave_discovery* discovery = NULL;
  conclave_discovery_options options = CONCLAVE_DISCOVERY_OPTIONS_INIT;
  options.service = CONCLAVE_STR("pay");
  options.on_change = report_weight;
  options.user = weight;
  options.filter_metadata_count = 1;
  CHECK(conclave_discovery_open(client, &options, &discovery, &error) == CONCLAVE_INVALID_ARGUMENT);
  CHECK(strstr(error.message, "filter_metadata") != NULL);
  options.filter_metadata = &canary;
  OK(conclave_discovery_open(client, &options, &discovery, &error));
  told_wait(weight, -1);
  OK(conclave_registration_set_metadata(self, &canary, 1, LIMIT_MS, &error));
  told_wait(weight, 100);
  OK(conclave_registration_set_weight(self, 7, LIMIT_MS, &error));
  told_wait(weight, 7);
  CHECK(conclave_registration_set_weight(self, INT64_C(1) << 32, -1, &error) == CONCLAVE_INVALID_ARGUMENT);

  conclave_pick_result* pick = NULL;
  conclave_pick_options wanted = CONCLAVE_PICK_OPTIONS_INIT;
  wanted.filter_version = CONCLAVE_STR("3.*");
  CHECK(conclave_pick(discovery, &wanted, &pick, &error) == CONCLAVE_UNAVAILABLE);
  wanted.filter_version = CONCLAVE_STR("2.*");
  wanted.filter_tags = &tags[2];
  wanted.filter_tags_count = 2;
  CHECK(conclave_pick(discovery, &wanted, &pick, &error) == CONCLAVE_UNAVAILABLE);
  wanted.filter_tags_count = 1;
  OK(conclave_pick(discovery, &wanted, &pick, &error));
  CHECK(conclave_pick_instance(pick)->tags_count == 2 && same(conclave_pick_instance(pick)->tags[1], "a,b"));
  CHECK(same(conclave_pick_instance(pick)->host_port, "10.0.0.7:8080"));
  conclave_pick_free(pick);

  OK(conclave_registration_set_metadata(self, NULL, 0, LIMIT_MS, &error));
  told_wait(weight, -1);
  conclave_discovery_free(discovery);
  check_standby(client);
  conclave_registration_free(self);
  conclave_client_free(client);
  told_free(weight);
}
