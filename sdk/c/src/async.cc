#include "conclave_c/async.h"

#include "conclave/async.h"
#include "handles.h"

using namespace conclave::c;
using conclave::Callback;
using conclave::fail;
using conclave::Result;
using conclave::Status;

namespace {

// What is handed to the callback belongs to it.
template <class Answer>
conclave_kv_result* give(Answer answer) {
  return result_of(std::move(answer)).release();
}
conclave_txn_result* give(conclave::TxnResult answer) { return result_of(std::move(answer)); }
conclave_lock* give(conclave::Lock lock) { return new_lock(std::move(lock)); }

template <class Answer, class Handle>
Callback<Answer> tell(void (*done)(Handle*, const conclave_error*, void*), void* user) {
  return [done, user](Result<Answer> answer) {
    conclave_error error;
    if (!answer) {
      failed(answer.error(), &error);
      return done(nullptr, &error, user);
    }
    succeeded(&error);
    done(give(std::move(*answer)), &error, user);
  };
}

// A client that is closed calls nobody back; so whoever asks is told at once.
Status ready(const conclave_client* client, bool done) {
  if (auto given = need({{"client", client}}); !given) return given;
  if (!done) return fail(conclave::Code::kInvalidArgument, "done: must not be NULL");
  if (client->client.state() != conclave::ConnectionState::kClosed) return {};
  auto refused = client->client.status();
  return refused ? Status() : fail(std::move(refused.error()));
}

template <class Start>
conclave_code start_acquisition(const conclave_session* session, conclave_lock_done done, void* user,
                                conclave_error* error, Start start) {
  return guarded(error, [&]() -> Status {
    if (auto given = need({{"session", session}}); !given) return given;
    if (auto usable = ready(&session->client, done != nullptr); !usable) return usable;
    start(tell<conclave::Lock>(done, user));
    return {};
  });
}

}  // namespace

conclave_code conclave_get_async(conclave_client* client, conclave_str key, const conclave_get_options* options,
                                 conclave_kv_done done, void* user, conclave_error* error) {
  return guarded(error, [&]() -> Status {
    if (auto usable = ready(client, done != nullptr); !usable) return usable;
    auto get = get_from(key, options);
    if (!get) return fail(std::move(get.error()));
    range_async(client->client, std::move(*get), tell<conclave::RangeResult>(done, user));
    return {};
  });
}

conclave_code conclave_range_async(conclave_client* client, const conclave_range_options* options,
                                   conclave_kv_done done, void* user, conclave_error* error) {
  return guarded(error, [&]() -> Status {
    if (auto usable = ready(client, done != nullptr); !usable) return usable;
    if (auto given = need({{"options", options}}); !given) return given;
    auto range = range_from(options);
    if (!range) return fail(std::move(range.error()));
    range_async(client->client, std::move(*range), tell<conclave::RangeResult>(done, user));
    return {};
  });
}

conclave_code conclave_put_async(conclave_client* client, conclave_str key, conclave_str value,
                                 const conclave_put_options* options, conclave_kv_done done, void* user,
                                 conclave_error* error) {
  return guarded(error, [&]() -> Status {
    if (auto usable = ready(client, done != nullptr); !usable) return usable;
    auto put = put_from(options);
    if (!put) return fail(std::move(put.error()));
    put_async(client->client, view(key), view(value), std::move(*put), tell<conclave::PutResult>(done, user));
    return {};
  });
}

conclave_code conclave_delete_async(conclave_client* client, conclave_str key, const conclave_delete_options* options,
                                    conclave_kv_done done, void* user, conclave_error* error) {
  return guarded(error, [&]() -> Status {
    if (auto usable = ready(client, done != nullptr); !usable) return usable;
    auto removal = delete_from(options);
    if (!removal) return fail(std::move(removal.error()));
    remove_async(client->client, view(key), std::move(*removal), tell<conclave::DeleteResult>(done, user));
    return {};
  });
}

conclave_code conclave_commit_async(conclave_client* client, const conclave_txn* txn, int64_t timeout_ms,
                                    conclave_stop* stop, conclave_txn_done done, void* user, conclave_error* error) {
  return guarded(error, [&]() -> Status {
    if (auto usable = ready(client, done != nullptr); !usable) return usable;
    if (auto given = need({{"txn", txn}}); !given) return given;
    if (txn->bad) return fail(*txn->bad);
    commit_async(client->client, txn->txn, call_of(timeout_ms, stop), tell<conclave::TxnResult>(done, user));
    return {};
  });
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
