// Queues that many programs push into and many pop from; each item goes to one of them, and is gone from the queue
// then; claim.h keeps it until it is processed. Same keys as etcd's Go client (recipes.Queue, recipes.PriorityQueue),
// so both work together.
#ifndef CONCLAVE_C_QUEUE_H
#define CONCLAVE_C_QUEUE_H

#include "conclave_c/client.h"

#ifdef __cplusplus
extern "C" {
#endif

// What a pop gives.
typedef struct conclave_item conclave_item;
CONCLAVE_API conclave_str conclave_item_value(const conclave_item* item);
CONCLAVE_API void conclave_item_free(conclave_item* item);

// First in, first out. With CONCLAVE_MAY_HAVE_HAPPENED the answer was lost, and the item is not in the queue, now;
// perhaps it was popped already.
CONCLAVE_API conclave_code conclave_queue_push(conclave_client* client, conclave_str name, conclave_str value,
                                               int64_t timeout_ms, conclave_error* error);
// Waits for an item, with timeout -1 without limit. Once it is deleting an item, the timeout or `stop` ends the call
// only 2 s later. CONCLAVE_MAY_HAVE_HAPPENED: the outcome was still unknown; the item may be lost. `stop` may be NULL.
CONCLAVE_API conclave_code conclave_queue_pop(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                              conclave_stop* stop, conclave_item** item, conclave_error* error);
// The queue is empty: success too, and *item is NULL.
CONCLAVE_API conclave_code conclave_queue_try_pop(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                                  conclave_item** item, conclave_error* error);

// The lowest priority first, in the order of arrival within one.
CONCLAVE_API conclave_code conclave_priority_queue_push(conclave_client* client, conclave_str name, conclave_str value,
                                                        uint16_t priority, int64_t timeout_ms, conclave_error* error);
CONCLAVE_API conclave_code conclave_priority_queue_pop(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                                       conclave_stop* stop, conclave_item** item,
                                                       conclave_error* error);
CONCLAVE_API conclave_code conclave_priority_queue_try_pop(conclave_client* client, conclave_str name,
                                                           int64_t timeout_ms, conclave_item** item,
                                                           conclave_error* error);

#ifdef __cplusplus
}
#endif

#endif
