#include "conclave_c/multi_mutex.h"

#include "conclave/multi_mutex.h"
#include "handles.h"
#include "lost_callback.h"
#include "start.h"

using namespace conclave::c;
using conclave::fail;
using conclave::MultiLock;
using conclave::MultiMutex;
using conclave::Status;

static_assert(MultiMutex::kNamesMax == CONCLAVE_MULTI_MUTEX_NAMES_MAX);

// NOLINTNEXTLINE(readability-identifier-naming): the C header declares this name.
struct conclave_multi_lock {
  explicit conclave_multi_lock(MultiLock held) : lock(std::move(held)) {}
  MultiLock lock;
  LostCallback on_lost;  // destroyed first
};

namespace {

conclave_multi_lock* new_multi_lock(MultiLock lock) { return new conclave_multi_lock(std::move(lock)); }

conclave::Result<MultiMutex> multi_mutex_of(const conclave_session& session, const conclave_str* names, size_t count) {
  auto copies = texts_of(names, count, "names");
  if (!copies) return fail(std::move(copies.error()));
  return MultiMutex(session.session, std::move(*copies));
}

template <class Acquire>
conclave_code lock_all(Acquire acquire, conclave_session* session, const conclave_str* names, size_t count,
                       int64_t timeout_ms, const conclave_stop* stop, conclave_multi_lock** lock,
                       conclave_error* error) {
  if (lock != nullptr) *lock = nullptr;
  return guarded({{"session", session}, {"lock", lock}}, error, [&]() -> Status {
    auto mutex = multi_mutex_of(*session, names, count);
    if (!mutex) return fail(std::move(mutex.error()));
    auto acquired = ((*mutex).*acquire)(lock_options_of(*session, timeout_ms, stop));
    if (!acquired) return fail(std::move(acquired.error()));
    *lock = wrapped(new_multi_lock, std::move(*acquired));
    return {};
  });
}

}  // namespace

conclave_code conclave_multi_mutex_lock(conclave_session* session, const conclave_str* names, size_t names_count,
                                        int64_t timeout_ms, conclave_stop* stop, conclave_multi_lock** lock,
                                        conclave_error* error) {
  return lock_all(&MultiMutex::lock, session, names, names_count, timeout_ms, stop, lock, error);
}

conclave_code conclave_multi_mutex_try_lock(conclave_session* session, const conclave_str* names, size_t names_count,
                                            int64_t timeout_ms, conclave_stop* stop, conclave_multi_lock** lock,
                                            conclave_error* error) {
  return lock_all(&MultiMutex::try_lock, session, names, names_count, timeout_ms, stop, lock, error);
}

int64_t conclave_multi_lock_token(const conclave_multi_lock* lock, conclave_str name) {
  return lock != nullptr ? number(lock->lock.token(view(name))) : 0;
}

int conclave_multi_lock_held(const conclave_multi_lock* lock) { return lock != nullptr && lock->lock.held(); }

void conclave_multi_lock_on_lost(conclave_multi_lock* lock, void (*lost)(void* user), void* user) {
  if (lock != nullptr) lock->on_lost.set(lock->lock.lost(), lost, user);
}

conclave_code conclave_multi_lock_commit(conclave_multi_lock* lock, const conclave_txn* txn, int64_t timeout_ms,
                                         conclave_stop* stop, conclave_txn_result** result, conclave_error* error) {
  return commit_under_lock(&MultiLock::commit, lock, txn, timeout_ms, stop, result, error);
}

conclave_code conclave_multi_lock_commit_and_unlock(conclave_multi_lock* lock, const conclave_txn* txn,
                                                    int64_t timeout_ms, conclave_stop* stop,
                                                    conclave_txn_result** result, conclave_error* error) {
  return commit_under_lock(&MultiLock::commit_and_unlock, lock, txn, timeout_ms, stop, result, error);
}

conclave_code conclave_multi_lock_unlock(conclave_multi_lock* lock, int64_t timeout_ms, conclave_error* error) {
  return guarded({{"lock", lock}}, error, [&]() -> Status { return lock->lock.unlock(call_of(timeout_ms)); });
}

void conclave_multi_lock_free(conclave_multi_lock* lock) { delete lock; }

conclave_code conclave_multi_mutex_lock_start(conclave_session* session, const conclave_str* names, size_t names_count,
                                              int64_t timeout_ms, conclave_stop* stop, conclave_multi_lock_done done,
                                              void* user, conclave_error* error) {
  return start({{"session", session}}, done, error, [&]() -> Status {
    auto mutex = multi_mutex_of(*session, names, names_count);
    if (!mutex) return fail(std::move(mutex.error()));
    conclave::nonblocking::lock(*mutex, lock_options_of(*session, timeout_ms, stop),
                                handler(done, user, new_multi_lock));
    return {};
  });
}

conclave_code conclave_multi_mutex_try_lock_start(conclave_session* session, const conclave_str* names,
                                                  size_t names_count, int64_t timeout_ms, conclave_stop* stop,
                                                  conclave_multi_lock_done done, void* user, conclave_error* error) {
  return start({{"session", session}}, done, error, [&]() -> Status {
    auto mutex = multi_mutex_of(*session, names, names_count);
    if (!mutex) return fail(std::move(mutex.error()));
    conclave::nonblocking::try_lock(*mutex, lock_options_of(*session, timeout_ms, stop),
                                    handler(done, user, new_multi_lock));
    return {};
  });
}

conclave_code conclave_multi_lock_commit_start(conclave_multi_lock* lock, const conclave_txn* txn, int64_t timeout_ms,
                                               conclave_stop* stop, conclave_txn_done done, void* user,
                                               conclave_error* error) {
  return start({{"lock", lock}, {"txn", txn}}, done, error, [&]() -> Status {
    if (txn->bad) return fail(*txn->bad);
    conclave::nonblocking::commit(lock->lock, txn->txn, call_of(timeout_ms, stop), handler(done, user, new_txn_result));
    return {};
  });
}

conclave_code conclave_multi_lock_commit_and_unlock_start(conclave_multi_lock* lock, const conclave_txn* txn,
                                                          int64_t timeout_ms, conclave_stop* stop,
                                                          conclave_txn_done done, void* user, conclave_error* error) {
  return start({{"lock", lock}, {"txn", txn}}, done, error, [&]() -> Status {
    if (txn->bad) return fail(*txn->bad);
    conclave::nonblocking::commit_and_unlock(lock->lock, txn->txn, call_of(timeout_ms, stop),
                                             handler(done, user, new_txn_result));
    return {};
  });
}

conclave_code conclave_multi_lock_unlock_start(conclave_multi_lock* lock, int64_t timeout_ms, conclave_stop* stop,
                                               conclave_done done, void* user, conclave_error* error) {
  return start({{"lock", lock}}, done, error,
               [&] { conclave::nonblocking::unlock(lock->lock, call_of(timeout_ms, stop), handler(done, user)); });
}
