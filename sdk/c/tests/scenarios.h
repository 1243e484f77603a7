// Scenarios of a C program against one server. Each gives 0, or ends the program and says where.
#ifndef SCENARIOS_H
#define SCENARIOS_H

#include <conclave_c/conclave.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHECK(condition)                                                        \
  do {                                                                          \
    if (!(condition)) {                                                         \
      fprintf(stderr, "%s:%d: not true: %s\n", __FILE__, __LINE__, #condition); \
      exit(1);                                                                  \
    }                                                                           \
  } while (0)

// The call succeeds; else its text is shown.
#define OK(call)                                                                    \
  do {                                                                              \
    if ((call) != CONCLAVE_OK) {                                                    \
      fprintf(stderr, "%s:%d: %s: %s\n", __FILE__, __LINE__, #call, error.message); \
      exit(1);                                                                      \
    }                                                                               \
  } while (0)

// What is waited for happens within this time, or never.
#define LIMIT_MS 20000

conclave_client* client_of(const char* endpoint);
int same(conclave_str text, const char* expected);

// Something that a callback tells the main thread.
typedef struct told told;
told* told_new(void);
void told_say(told* all, long what);   // the newest counts
void told_wait(told* all, long what);  // until it was said
long told_times(told* all);            // how often anything was said
void told_free(told* all);

void check_layout(void);

void put_and_get(const char* endpoint);
void transactions(const char* endpoint);
void watch_sees_a_change(const char* endpoint);
void watch_after_a_gap(const char* endpoint);
void errors_are_filled(const char* endpoint);
void null_is_fine(const char* endpoint);
void struct_sizes(const char* endpoint);
void environment(const char* endpoint);
void lock_excludes(const char* endpoint);
void lock_is_lost(const char* endpoint);
void shared_lock_and_semaphore(const char* endpoint);
void barriers(const char* endpoint);
void queues_and_counter(const char* endpoint);
void claims(const char* endpoint);
void max_hold(const char* endpoint);
void register_and_discover(const char* endpoint);
void health_and_refusals(const char* endpoint);
void health_check_timeout(const char* endpoint);
void configuration(const char* endpoint);
void config_emptied(const char* endpoint);
void config_adoption(const char* endpoint);
void config_layers(const char* endpoint);
void election_changes_leader(const char* endpoint);
void leadership_is_lost(const char* endpoint);
void filter_update_and_list(const char* endpoint);
void default_options(const char* endpoint);
void environment_with_callbacks(const char* endpoint);
void follows_members(const char* endpoint);
void mutual_tls(const char* endpoint);
void password_login(const char* endpoint);
void plain_leases(const char* endpoint);
void session_reopens(const char* endpoint);
void async_mutex_and_contenders(const char* endpoint);
void async_shared_mutex_and_semaphore(const char* endpoint);
void multi_mutex_excludes(const char* endpoint);
void multi_mutex_is_lost(const char* endpoint);
void start_keys_and_watch(const char* endpoint);
void start_locks(const char* endpoint);
void start_election(const char* endpoint);
void start_leases(const char* endpoint);
void start_try_campaign(const char* endpoint);
void start_inline(const char* endpoint);
void start_queues_and_barriers(const char* endpoint);
void start_registration(const char* endpoint);
void start_completes_when_the_client_ends(const char* endpoint);

#endif
