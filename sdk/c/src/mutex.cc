#include "conclave_c/mutex.h"

#include "binding.h"
#include "conclave/mutex.h"
#include "handles.h"
#include "lost_callback.h"
#include "start.h"

using namespace conclave::c;
using conclave::fail;
using conclave::Status;

struct conclave_lock {
  explicit conclave_lock(conclave::Lock of) : lock(std::move(of)) {}
  conclave::Lock lock;
  LostCallback on_lost;  // goes first
};

conclave_lock* conclave::c::new_lock(Lock lock) { return new conclave_lock(std::move(lock)); }

conclave_code conclave_mutex_lock(conclave_session* session, conclave_str name, int64_t timeout_ms, conclave_stop* stop,
                                  conclave_lock** lock, conclave_error* error) {
  return locked(session, lock, error, [&] {
    return conclave::Mutex(session->session, text(name)).lock(lock_options_of(*session, timeout_ms, stop));
  });
}

conclave_code conclave_mutex_try_lock(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                      conclave_stop* stop, conclave_lock** lock, conclave_error* error) {
  return locked(session, lock, error, [&] {
    return conclave::Mutex(session->session, text(name)).try_lock(lock_options_of(*session, timeout_ms, stop));
  });
}

int64_t conclave_lock_token(const conclave_lock* lock) { return lock != nullptr ? number(lock->lock.token()) : 0; }
conclave_str conclave_lock_key(const conclave_lock* lock) {
  return lock != nullptr ? borrow(std::string_view(lock->lock.key())) : conclave_str{};
}
int conclave_lock_held(const conclave_lock* lock) { return lock != nullptr && lock->lock.held(); }

void conclave_lock_on_lost(conclave_lock* lock, void (*lost)(void* user), void* user) {
  if (lock != nullptr) lock->on_lost.set(lock->lock.lost(), lost, user);
}

conclave_code conclave_lock_commit(conclave_lock* lock, const conclave_txn* txn, int64_t timeout_ms,
                                   conclave_stop* stop, conclave_txn_result** result, conclave_error* error) {
  return commit_under_lock(&conclave::Lock::commit, lock, txn, timeout_ms, stop, result, error);
}

conclave_code conclave_lock_commit_and_unlock(conclave_lock* lock, const conclave_txn* txn, int64_t timeout_ms,
                                              conclave_stop* stop, conclave_txn_result** result,
                                              conclave_error* error) {
  return commit_under_lock(&conclave::Lock::commit_and_unlock, lock, txn, timeout_ms, stop, result, error);
}

conclave_code conclave_lock_unlock(conclave_lock* lock, int64_t timeout_ms, conclave_error* error) {
  return guarded({{"lock", lock}}, error, [&]() -> Status { return lock->lock.unlock(call_of(timeout_ms)); });
}

void conclave_lock_free(conclave_lock* lock) { delete lock; }

conclave_code conclave_mutex_lock_start(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                        conclave_stop* stop, conclave_lock_done done, void* user,
                                        conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::lock(conclave::Mutex(session->session, text(name)),
                                lock_options_of(*session, timeout_ms, stop), handler(done, user, new_lock));
  });
}

conclave_code conclave_mutex_try_lock_start(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                            conclave_stop* stop, conclave_lock_done done, void* user,
                                            conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::try_lock(conclave::Mutex(session->session, text(name)),
                                    lock_options_of(*session, timeout_ms, stop), handler(done, user, new_lock));
  });
}

conclave_code conclave_lock_commit_start(conclave_lock* lock, const conclave_txn* txn, int64_t timeout_ms,
                                         conclave_stop* stop, conclave_txn_done done, void* user,
                                         conclave_error* error) {
  return start({{"lock", lock}, {"txn", txn}}, done, error, [&]() -> Status {
    if (txn->bad) return fail(*txn->bad);
    conclave::nonblocking::commit(lock->lock, txn->txn, call_of(timeout_ms, stop), handler(done, user, new_txn_result));
    return {};
  });
}

conclave_code conclave_lock_commit_and_unlock_start(conclave_lock* lock, const conclave_txn* txn, int64_t timeout_ms,
                                                    conclave_stop* stop, conclave_txn_done done, void* user,
                                                    conclave_error* error) {
  return start({{"lock", lock}, {"txn", txn}}, done, error, [&]() -> Status {
    if (txn->bad) return fail(*txn->bad);
    conclave::nonblocking::commit_and_unlock(lock->lock, txn->txn, call_of(timeout_ms, stop),
                                             handler(done, user, new_txn_result));
    return {};
  });
}

conclave_code conclave_lock_unlock_start(conclave_lock* lock, int64_t timeout_ms, conclave_stop* stop,
                                         conclave_done done, void* user, conclave_error* error) {
  return start({{"lock", lock}}, done, error,
               [&] { conclave::nonblocking::unlock(lock->lock, call_of(timeout_ms, stop), handler(done, user)); });
}
