#include "conclave_c/semaphore.h"

#include "conclave/semaphore.h"
#include "handles.h"
#include "start.h"

using namespace conclave::c;
using conclave::Semaphore;

conclave_code conclave_semaphore_acquire(conclave_session* session, conclave_str name, int32_t limit,
                                         int64_t timeout_ms, conclave_stop* stop, conclave_lock** permit,
                                         conclave_error* error) {
  return locked(session, permit, error, [&] {
    return Semaphore(session->session, text(name), limit).acquire(lock_options_of(*session, timeout_ms, stop));
  });
}

conclave_code conclave_semaphore_try_acquire(conclave_session* session, conclave_str name, int32_t limit,
                                             int64_t timeout_ms, conclave_stop* stop, conclave_lock** permit,
                                             conclave_error* error) {
  return locked(session, permit, error, [&] {
    return Semaphore(session->session, text(name), limit).try_acquire(lock_options_of(*session, timeout_ms, stop));
  });
}

conclave_code conclave_semaphore_acquire_start(conclave_session* session, conclave_str name, int32_t limit,
                                               int64_t timeout_ms, conclave_stop* stop, conclave_lock_done done,
                                               void* user, conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::acquire(Semaphore(session->session, text(name), limit),
                                   lock_options_of(*session, timeout_ms, stop), handler(done, user, new_lock));
  });
}

conclave_code conclave_semaphore_try_acquire_start(conclave_session* session, conclave_str name, int32_t limit,
                                                   int64_t timeout_ms, conclave_stop* stop, conclave_lock_done done,
                                                   void* user, conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::try_acquire(Semaphore(session->session, text(name), limit),
                                       lock_options_of(*session, timeout_ms, stop), handler(done, user, new_lock));
  });
}
