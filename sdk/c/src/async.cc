// The *_async functions, and the *_start functions of the key-value calls, which differ only when the client closes.
#include "conclave_c/async.h"

#include "conclave/async.h"
#include "handles.h"
#include "start.h"

using namespace conclave::c;
using conclave::Callback;
using conclave::fail;
using conclave::Status;

namespace {

enum class Form : std::uint8_t {
  kAsync,  // a closed client runs no callbacks, so it refuses the call
  kStart,  // the callback always runs
};

constexpr auto kNewKvResult = [](auto response) { return result_of(std::move(response)).release(); };

Status check_open(const conclave_client& client) {
  if (client.client.state() != conclave::ConnectionState::kClosed) return {};
  auto refused = client.client.status();
  return refused ? Status() : fail(std::move(refused.error()));
}

conclave_code start_get(Form form, conclave_client* client, conclave_str key, const conclave_get_options* options,
                        conclave_kv_done done, void* user, conclave_error* error) {
  return start({{"client", client}}, done, error, [&]() -> Status {
    auto get = get_from(key, options);
    if (!get) return fail(std::move(get.error()));
    const auto then = handler(done, user, kNewKvResult);
    if (form == Form::kStart) {
      conclave::nonblocking::range(client->client, *get, then);
    } else {
      if (auto open = check_open(*client); !open) return open;
      range_async(client->client, std::move(*get), then);
    }
    return {};
  });
}

conclave_code start_range(Form form, conclave_client* client, const conclave_range_options* options,
                          conclave_kv_done done, void* user, conclave_error* error) {
  return start({{"client", client}, {"options", options}}, done, error, [&]() -> Status {
    auto range = range_from(options);
    if (!range) return fail(std::move(range.error()));
    const auto then = handler(done, user, kNewKvResult);
    if (form == Form::kStart) {
      conclave::nonblocking::range(client->client, *range, then);
    } else {
      if (auto open = check_open(*client); !open) return open;
      range_async(client->client, std::move(*range), then);
    }
    return {};
  });
}

conclave_code start_put(Form form, conclave_client* client, conclave_str key, conclave_str value,
                        const conclave_put_options* options, conclave_kv_done done, void* user, conclave_error* error) {
  return start({{"client", client}}, done, error, [&]() -> Status {
    auto put = put_from(options);
    if (!put) return fail(std::move(put.error()));
    const auto then = handler(done, user, kNewKvResult);
    if (form == Form::kStart) {
      conclave::nonblocking::put(client->client, view(key), view(value), *put, then);
    } else {
      if (auto open = check_open(*client); !open) return open;
      put_async(client->client, view(key), view(value), std::move(*put), then);
    }
    return {};
  });
}

conclave_code start_delete(Form form, conclave_client* client, conclave_str key, const conclave_delete_options* options,
                           conclave_kv_done done, void* user, conclave_error* error) {
  return start({{"client", client}}, done, error, [&]() -> Status {
    auto removal = delete_from(options);
    if (!removal) return fail(std::move(removal.error()));
    const auto then = handler(done, user, kNewKvResult);
    if (form == Form::kStart) {
      conclave::nonblocking::del(client->client, view(key), *removal, then);
    } else {
      if (auto open = check_open(*client); !open) return open;
      remove_async(client->client, view(key), std::move(*removal), then);
    }
    return {};
  });
}

conclave_code start_commit(Form form, conclave_client* client, const conclave_txn* txn, int64_t timeout_ms,
                           conclave_stop* stop, conclave_txn_done done, void* user, conclave_error* error) {
  return start({{"client", client}, {"txn", txn}}, done, error, [&]() -> Status {
    if (txn->bad) return fail(*txn->bad);
    const auto then = handler(done, user, new_txn_result);
    if (form == Form::kStart) {
      conclave::nonblocking::commit(client->client, txn->txn, call_of(timeout_ms, stop), then);
    } else {
      if (auto open = check_open(*client); !open) return open;
      commit_async(client->client, txn->txn, call_of(timeout_ms, stop), then);
    }
    return {};
  });
}

template <class Acquire>
conclave_code start_acquisition(const conclave_session* session, conclave_lock_done done, void* user,
                                conclave_error* error, Acquire acquire) {
  return start({{"session", session}}, done, error, [&]() -> Status {
    if (auto open = check_open(session->client); !open) return open;
    acquire(handler(done, user, new_lock));
    return {};
  });
}

}  // namespace

conclave_code conclave_get_async(conclave_client* client, conclave_str key, const conclave_get_options* options,
                                 conclave_kv_done done, void* user, conclave_error* error) {
  return start_get(Form::kAsync, client, key, options, done, user, error);
}

conclave_code conclave_get_start(conclave_client* client, conclave_str key, const conclave_get_options* options,
                                 conclave_kv_done done, void* user, conclave_error* error) {
  return start_get(Form::kStart, client, key, options, done, user, error);
}

conclave_code conclave_range_async(conclave_client* client, const conclave_range_options* options,
                                   conclave_kv_done done, void* user, conclave_error* error) {
  return start_range(Form::kAsync, client, options, done, user, error);
}

conclave_code conclave_range_start(conclave_client* client, const conclave_range_options* options,
                                   conclave_kv_done done, void* user, conclave_error* error) {
  return start_range(Form::kStart, client, options, done, user, error);
}

conclave_code conclave_put_async(conclave_client* client, conclave_str key, conclave_str value,
                                 const conclave_put_options* options, conclave_kv_done done, void* user,
                                 conclave_error* error) {
  return start_put(Form::kAsync, client, key, value, options, done, user, error);
}

conclave_code conclave_put_start(conclave_client* client, conclave_str key, conclave_str value,
                                 const conclave_put_options* options, conclave_kv_done done, void* user,
                                 conclave_error* error) {
  return start_put(Form::kStart, client, key, value, options, done, user, error);
}

conclave_code conclave_delete_async(conclave_client* client, conclave_str key, const conclave_delete_options* options,
                                    conclave_kv_done done, void* user, conclave_error* error) {
  return start_delete(Form::kAsync, client, key, options, done, user, error);
}

conclave_code conclave_delete_start(conclave_client* client, conclave_str key, const conclave_delete_options* options,
                                    conclave_kv_done done, void* user, conclave_error* error) {
  return start_delete(Form::kStart, client, key, options, done, user, error);
}

conclave_code conclave_commit_async(conclave_client* client, const conclave_txn* txn, int64_t timeout_ms,
                                    conclave_stop* stop, conclave_txn_done done, void* user, conclave_error* error) {
  return start_commit(Form::kAsync, client, txn, timeout_ms, stop, done, user, error);
}

conclave_code conclave_commit_start(conclave_client* client, const conclave_txn* txn, int64_t timeout_ms,
                                    conclave_stop* stop, conclave_txn_done done, void* user, conclave_error* error) {
  return start_commit(Form::kStart, client, txn, timeout_ms, stop, done, user, error);
}

conclave_code conclave_mutex_lock_async(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                        conclave_stop* stop, conclave_lock_done done, void* user,
                                        conclave_error* error) {
  return start_acquisition(session, done, user, error, [&](Callback<conclave::Lock> callback) {
    lock_async(conclave::Mutex(session->session, text(name)), call_of(timeout_ms, stop), std::move(callback));
  });
}

conclave_code conclave_shared_mutex_lock_async(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                               conclave_stop* stop, conclave_lock_done done, void* user,
                                               conclave_error* error) {
  return start_acquisition(session, done, user, error, [&](Callback<conclave::Lock> callback) {
    lock_async(conclave::SharedMutex(session->session, text(name)), call_of(timeout_ms, stop), std::move(callback));
  });
}

conclave_code conclave_shared_mutex_lock_shared_async(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                      conclave_stop* stop, conclave_lock_done done, void* user,
                                                      conclave_error* error) {
  return start_acquisition(session, done, user, error, [&](Callback<conclave::Lock> callback) {
    lock_shared_async(conclave::SharedMutex(session->session, text(name)), call_of(timeout_ms, stop),
                      std::move(callback));
  });
}

conclave_code conclave_semaphore_acquire_async(conclave_session* session, conclave_str name, int32_t limit,
                                               int64_t timeout_ms, conclave_stop* stop, conclave_lock_done done,
                                               void* user, conclave_error* error) {
  return start_acquisition(session, done, user, error, [&](Callback<conclave::Lock> callback) {
    acquire_async(conclave::Semaphore(session->session, text(name), limit), call_of(timeout_ms, stop),
                  std::move(callback));
  });
}
