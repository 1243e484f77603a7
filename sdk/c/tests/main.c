// c_scenarios SCENARIO ENDPOINT
#define _POSIX_C_SOURCE 200809L

#include <pthread.h>
#include <time.h>

#include "scenarios.h"

struct told {
  pthread_mutex_t mutex;
  pthread_cond_t changed;
  long newest;
  long times;
};

told* told_new(void) {
  told* all = calloc(1, sizeof *all);
  CHECK(all != NULL);
  pthread_mutex_init(&all->mutex, NULL);
  pthread_cond_init(&all->changed, NULL);
  return all;
}

void told_say(told* all, long what) {
  pthread_mutex_lock(&all->mutex);
  all->newest = what;
  ++all->times;
  pthread_cond_broadcast(&all->changed);
  pthread_mutex_unlock(&all->mutex);
}

void told_wait(told* all, long what) {
  struct timespec until;
  clock_gettime(CLOCK_REALTIME, &until);
  until.tv_sec += LIMIT_MS / 1000;
  pthread_mutex_lock(&all->mutex);
  while (all->times == 0 || all->newest != what) CHECK(pthread_cond_timedwait(&all->changed, &all->mutex, &until) == 0);
  pthread_mutex_unlock(&all->mutex);
}

long told_times(told* all) {
  pthread_mutex_lock(&all->mutex);
  const long times = all->times;
  pthread_mutex_unlock(&all->mutex);
  return times;
}

void told_free(told* all) {
  pthread_cond_destroy(&all->changed);
  pthread_mutex_destroy(&all->mutex);
  free(all);
}

conclave_client* client_of(const char* endpoint) {
  conclave_error error;
  conclave_client* client = NULL;
  conclave_client_options options = CONCLAVE_CLIENT_OPTIONS_INIT;
  options.endpoints = conclave_str_of(endpoint);
  OK(conclave_client_open(&options, &client, &error));
  return client;
}

int same(conclave_str text, const char* expected) {
  return text.size == strlen(expected) && (text.size == 0 || memcmp(text.data, expected, text.size) == 0);
}

int main(int argc, char** argv) {
  static const struct {
    const char* name;
    void (*run)(const char* endpoint);
  } all[] = {
      {"put_and_get", put_and_get},
      {"transactions", transactions},
      {"watch_sees_a_change", watch_sees_a_change},
      {"watch_after_a_gap", watch_after_a_gap},
      {"errors_are_filled", errors_are_filled},
      {"null_is_fine", null_is_fine},
      {"struct_sizes", struct_sizes},
      {"environment", environment},
      {"lock_excludes", lock_excludes},
      {"lock_is_lost", lock_is_lost},
      {"shared_lock_and_semaphore", shared_lock_and_semaphore},
      {"barriers", barriers},
      {"queues_and_counter", queues_and_counter},
      {"claims", claims},
      {"max_hold", max_hold},
      {"register_and_discover", register_and_discover},
      {"health_and_refusals", health_and_refusals},
      {"health_check_timeout", health_check_timeout},
      {"configuration", configuration},
      {"config_emptied", config_emptied},
      {"config_adoption", config_adoption},
      {"config_layers", config_layers},
      {"election_changes_leader", election_changes_leader},
      {"leadership_is_lost", leadership_is_lost},
      {"filter_update_and_list", filter_update_and_list},
      {"default_options", default_options},
      {"environment_with_callbacks", environment_with_callbacks},
      {"follows_members", follows_members},
      {"mutual_tls", mutual_tls},
      {"password_login", password_login},
      {"plain_leases", plain_leases},
      {"session_reopens", session_reopens},
      {"async_mutex_and_contenders", async_mutex_and_contenders},
      {"async_shared_mutex_and_semaphore", async_shared_mutex_and_semaphore},
      {"multi_mutex_excludes", multi_mutex_excludes},
      {"multi_mutex_is_lost", multi_mutex_is_lost},
      {"start_keys_and_watch", start_keys_and_watch},
      {"start_locks", start_locks},
      {"start_election", start_election},
      {"start_leases", start_leases},
      {"start_try_campaign", start_try_campaign},
      {"start_inline", start_inline},
      {"start_queues_and_barriers", start_queues_and_barriers},
      {"start_registration", start_registration},
      {"start_completes_when_the_client_ends", start_completes_when_the_client_ends},
  };
  check_layout();
  for (size_t i = 0; argc == 3 && i < sizeof all / sizeof *all; ++i) {
    if (strcmp(all[i].name, argv[1]) == 0) {
      all[i].run(argv[2]);
      return 0;
    }
  }
  fprintf(stderr, "usage: c_scenarios SCENARIO ENDPOINT\n");
  return 2;
}
