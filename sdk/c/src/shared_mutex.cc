#include "conclave_c/shared_mutex.h"

#include "conclave/shared_mutex.h"
#include "handles.h"
#include "start.h"

using namespace conclave::c;
using conclave::SharedMutex;

conclave_code conclave_shared_mutex_lock(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                         conclave_stop* stop, conclave_lock** lock, conclave_error* error) {
  return locked(session, lock, error, [&] {
    return SharedMutex(session->session, text(name)).lock(lock_options_of(*session, timeout_ms, stop));
  });
}

conclave_code conclave_shared_mutex_lock_shared(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                conclave_stop* stop, conclave_lock** lock, conclave_error* error) {
  return locked(session, lock, error, [&] {
    return SharedMutex(session->session, text(name)).lock_shared(lock_options_of(*session, timeout_ms, stop));
  });
}

conclave_code conclave_shared_mutex_try_lock(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                             conclave_stop* stop, conclave_lock** lock, conclave_error* error) {
  return locked(session, lock, error, [&] {
    return SharedMutex(session->session, text(name)).try_lock(lock_options_of(*session, timeout_ms, stop));
  });
}

conclave_code conclave_shared_mutex_try_lock_shared(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                    conclave_stop* stop, conclave_lock** lock, conclave_error* error) {
  return locked(session, lock, error, [&] {
    return SharedMutex(session->session, text(name)).try_lock_shared(lock_options_of(*session, timeout_ms, stop));
  });
}

conclave_code conclave_shared_mutex_lock_start(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                               conclave_stop* stop, conclave_lock_done done, void* user,
                                               conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::lock(SharedMutex(session->session, text(name)), lock_options_of(*session, timeout_ms, stop),
                                handler(done, user, new_lock));
  });
}

conclave_code conclave_shared_mutex_lock_shared_start(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                      conclave_stop* stop, conclave_lock_done done, void* user,
                                                      conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::lock_shared(SharedMutex(session->session, text(name)),
                                       lock_options_of(*session, timeout_ms, stop), handler(done, user, new_lock));
  });
}

conclave_code conclave_shared_mutex_try_lock_start(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                   conclave_stop* stop, conclave_lock_done done, void* user,
                                                   conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::try_lock(SharedMutex(session->session, text(name)),
                                    lock_options_of(*session, timeout_ms, stop), handler(done, user, new_lock));
  });
}

conclave_code conclave_shared_mutex_try_lock_shared_start(conclave_session* session, conclave_str name,
                                                          int64_t timeout_ms, conclave_stop* stop,
                                                          conclave_lock_done done, void* user, conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::try_lock_shared(SharedMutex(session->session, text(name)),
                                           lock_options_of(*session, timeout_ms, stop), handler(done, user, new_lock));
  });
}
