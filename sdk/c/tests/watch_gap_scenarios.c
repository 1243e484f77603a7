#include "scenarios.h"

/* The server has app/a and app/b, the last changes of which are compacted. */
void watch_after_a_gap(const char* endpoint) {
  conclave_error error;
  conclave_client* client = client_of(endpoint);
  conclave_watch* watch = NULL;
  conclave_watch_batch* batch = NULL;
  conclave_watch_options options = CONCLAVE_WATCH_OPTIONS_INIT;
  options.key = CONCLAVE_STR("app/");
  options.prefix = 1;
  options.from = 2;
  options.relist = 1;
  OK(conclave_watch_open(client, &options, &watch, &error));
  OK(conclave_watch_next(watch, LIMIT_MS, NULL, &batch, &error));
  const conclave_gap* gap = conclave_watch_batch_gap(batch);
  CHECK(gap != NULL && gap->after == 1 && gap->resume > 2 && gap->reason.size > 0);
  CHECK(conclave_watch_batch_size(batch) == 2);
  const conclave_event* event = conclave_watch_batch_at(batch, 0);
  CHECK(event->synthetic && event->type == CONCLAVE_EVENT_PUT && same(event->kv->key, "app/a"));
  CHECK(same(event->kv->value, "2") && same(conclave_watch_batch_at(batch, 1)->kv->key, "app/b"));
  CHECK(conclave_watch_synced(watch) == conclave_watch_batch_revision(batch));
  conclave_watch_batch_free(batch);

  OK(conclave_put(client, CONCLAVE_STR("app/a"), CONCLAVE_STR("3"), NULL, NULL, &error));
  OK(conclave_watch_next(watch, LIMIT_MS, NULL, &batch, &error));
  CHECK(!conclave_watch_batch_at(batch, 0)->synthetic);
  CHECK(conclave_watch_lag_ms(watch) >= 0 && conclave_watch_lag_ms(watch) < LIMIT_MS);
  conclave_watch_batch_free(batch);
  conclave_watch_free(watch);
  options.no_puts = 1;
  CHECK(conclave_watch_open(client, &options, &watch, &error) == CONCLAVE_INVALID_ARGUMENT);
  conclave_client_free(client);
}
