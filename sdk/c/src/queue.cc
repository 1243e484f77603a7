#include "conclave_c/queue.h"

#include "conclave/queue.h"
#include "handles.h"
#include "start.h"

using namespace conclave::c;
using conclave::fail;
using conclave::PriorityQueue;
using conclave::Queue;
using conclave::Result;
using conclave::Status;

struct conclave_item {
  std::string value;
};

namespace {

conclave_item* new_item(std::string value) { return new conclave_item{std::move(value)}; }

template <class Kind>
conclave_code pop(conclave_client* client, conclave_str name, const conclave::CallOptions& call, conclave_item** item,
                  conclave_error* error) {
  if (item != nullptr) *item = nullptr;
  return guarded({{"client", client}, {"item", item}}, error, [&]() -> Status {
    auto value = Kind(client->client, text(name)).pop(call);
    if (!value) return fail(std::move(value.error()));
    *item = new_item(std::move(*value));
    return {};
  });
}

template <class Kind>
conclave_code try_pop(conclave_client* client, conclave_str name, std::int64_t timeout_ms, conclave_item** item,
                      conclave_error* error) {
  if (item != nullptr) *item = nullptr;
  return guarded({{"client", client}, {"item", item}}, error, [&]() -> Status {
    auto value = Kind(client->client, text(name)).try_pop(call_of(timeout_ms));
    if (!value) return fail(std::move(value.error()));
    *item = wrapped(new_item, std::move(*value));
    return {};
  });
}

}  // namespace

conclave_str conclave_item_value(const conclave_item* item) {
  return item != nullptr ? borrow(std::string_view(item->value)) : conclave_str{};
}
void conclave_item_free(conclave_item* item) { delete item; }

conclave_code conclave_queue_push(conclave_client* client, conclave_str name, conclave_str value, int64_t timeout_ms,
                                  conclave_error* error) {
  return guarded({{"client", client}}, error,
                 [&]() -> Status { return Queue(client->client, text(name)).push(view(value), call_of(timeout_ms)); });
}

conclave_code conclave_queue_pop(conclave_client* client, conclave_str name, int64_t timeout_ms, conclave_stop* stop,
                                 conclave_item** item, conclave_error* error) {
  return pop<Queue>(client, name, call_of(timeout_ms, stop), item, error);
}

conclave_code conclave_queue_try_pop(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                     conclave_item** item, conclave_error* error) {
  return try_pop<Queue>(client, name, timeout_ms, item, error);
}

conclave_code conclave_priority_queue_push(conclave_client* client, conclave_str name, conclave_str value,
                                           uint16_t priority, int64_t timeout_ms, conclave_error* error) {
  return guarded({{"client", client}}, error, [&]() -> Status {
    return PriorityQueue(client->client, text(name)).push(view(value), priority, call_of(timeout_ms));
  });
}

conclave_code conclave_priority_queue_pop(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                          conclave_stop* stop, conclave_item** item, conclave_error* error) {
  return pop<PriorityQueue>(client, name, call_of(timeout_ms, stop), item, error);
}

conclave_code conclave_priority_queue_try_pop(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                              conclave_item** item, conclave_error* error) {
  return try_pop<PriorityQueue>(client, name, timeout_ms, item, error);
}

conclave_code conclave_queue_push_start(conclave_client* client, conclave_str name, conclave_str value,
                                        int64_t timeout_ms, conclave_stop* stop, conclave_done done, void* user,
                                        conclave_error* error) {
  return start({{"client", client}}, done, error, [&] {
    conclave::nonblocking::push(Queue(client->client, text(name)), text(value), call_of(timeout_ms, stop),
                                handler(done, user));
  });
}

conclave_code conclave_queue_pop_start(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                       conclave_stop* stop, conclave_item_done done, void* user,
                                       conclave_error* error) {
  return start({{"client", client}}, done, error, [&] {
    conclave::nonblocking::pop(Queue(client->client, text(name)), call_of(timeout_ms, stop),
                               handler(done, user, new_item));
  });
}

conclave_code conclave_queue_try_pop_start(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                           conclave_stop* stop, conclave_item_done done, void* user,
                                           conclave_error* error) {
  return start({{"client", client}}, done, error, [&] {
    conclave::nonblocking::try_pop(Queue(client->client, text(name)), call_of(timeout_ms, stop),
                                   handler(done, user, new_item));
  });
}

conclave_code conclave_priority_queue_push_start(conclave_client* client, conclave_str name, conclave_str value,
                                                 uint16_t priority, int64_t timeout_ms, conclave_stop* stop,
                                                 conclave_done done, void* user, conclave_error* error) {
  return start({{"client", client}}, done, error, [&] {
    conclave::nonblocking::push(PriorityQueue(client->client, text(name)), text(value), priority,
                                call_of(timeout_ms, stop), handler(done, user));
  });
}

conclave_code conclave_priority_queue_pop_start(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                                conclave_stop* stop, conclave_item_done done, void* user,
                                                conclave_error* error) {
  return start({{"client", client}}, done, error, [&] {
    conclave::nonblocking::pop(PriorityQueue(client->client, text(name)), call_of(timeout_ms, stop),
                               handler(done, user, new_item));
  });
}

conclave_code conclave_priority_queue_try_pop_start(conclave_client* client, conclave_str name, int64_t timeout_ms,
                                                    conclave_stop* stop, conclave_item_done done, void* user,
                                                    conclave_error* error) {
  return start({{"client", client}}, done, error, [&] {
    conclave::nonblocking::try_pop(PriorityQueue(client->client, text(name)), call_of(timeout_ms, stop),
                                   handler(done, user, new_item));
  });
}
