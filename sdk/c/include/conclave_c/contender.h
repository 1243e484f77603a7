// The holders and waiters of a mutex, shared mutex or semaphore.
#ifndef CONCLAVE_C_CONTENDER_H
#define CONCLAVE_C_CONTENDER_H

#include "conclave_c/session.h"

#ifdef __cplusplus
extern "C" {
#endif

// NOLINTNEXTLINE(readability-identifier-naming): C naming convention.
typedef struct conclave_contender {
  conclave_str key;
  int64_t lease;
  int64_t token;   // the fencing token that it has, or will have
  int32_t holds;   // 0: it waits
  int32_t shared;  // a reader of a shared mutex
  // Reported by the contender itself. Empty or 0 for clients that report nothing, such as etcd's.
  conclave_str host;
  int64_t pid;
  int64_t since_ms;  // Unix time at which it requested the lock
} conclave_contender;

// An immutable list in the order of arrival. An index that is out of range returns NULL.
typedef struct conclave_contenders conclave_contenders;
CONCLAVE_API size_t conclave_contenders_size(const conclave_contenders* contenders);
CONCLAVE_API const conclave_contender* conclave_contenders_at(const conclave_contenders* contenders, size_t index);
CONCLAVE_API void conclave_contenders_free(conclave_contenders* contenders);

// Linearizable reads. `stop` may be NULL. Callers of one mutex that share a session appear once.
CONCLAVE_API conclave_code conclave_mutex_contenders(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                     conclave_stop* stop, conclave_contenders** contenders,
                                                     conclave_error* error);
CONCLAVE_API conclave_code conclave_shared_mutex_contenders(conclave_session* session, conclave_str name,
                                                            int64_t timeout_ms, conclave_stop* stop,
                                                            conclave_contenders** contenders, conclave_error* error);
CONCLAVE_API conclave_code conclave_semaphore_contenders(conclave_session* session, conclave_str name, int32_t limit,
                                                         int64_t timeout_ms, conclave_stop* stop,
                                                         conclave_contenders** contenders, conclave_error* error);

#ifdef __cplusplus
}
#endif

#endif
