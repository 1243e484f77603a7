// Plain leases and keys that expire. Nothing here is renewed in the background; for that, use a session.
//
// `stop` and every output pointer may be NULL. After an error, numeric outputs are 0.
#ifndef CONCLAVE_C_LEASE_H
#define CONCLAVE_C_LEASE_H

#include "conclave_c/kv.h"

#ifdef __cplusplus
extern "C" {
#endif

// The server raises a TTL that is below its minimum.
CONCLAVE_API conclave_code conclave_lease_grant(conclave_client* client, int64_t ttl_s, int64_t timeout_ms,
                                                conclave_stop* stop, int64_t* lease, int64_t* granted_ttl_s,
                                                conclave_error* error);

// The next three return CONCLAVE_NOT_FOUND if the lease has expired, was revoked or never existed.

// Restarts the lease's TTL once.
CONCLAVE_API conclave_code conclave_lease_keep_alive(conclave_client* client, int64_t lease, int64_t timeout_ms,
                                                     conclave_stop* stop, int64_t* granted_ttl_s,
                                                     conclave_error* error);
// `keys` receives the attached keys inside the client's key_prefix, sorted, and must be freed.
CONCLAVE_API conclave_code conclave_lease_time_to_live(conclave_client* client, int64_t lease, int64_t timeout_ms,
                                                       conclave_stop* stop, int64_t* remaining_s,
                                                       int64_t* granted_ttl_s, conclave_strings** keys,
                                                       conclave_error* error);
// Deletes the lease and its keys.
CONCLAVE_API conclave_code conclave_lease_revoke(conclave_client* client, int64_t lease, int64_t timeout_ms,
                                                 conclave_stop* stop, conclave_error* error);

// Like conclave_put, under a new lease. The options must not set `lease` or `ignore_lease`.
CONCLAVE_API conclave_code conclave_put_with_ttl(conclave_client* client, conclave_str key, conclave_str value,
                                                 int64_t ttl_s, const conclave_put_options* options, int64_t* lease,
                                                 conclave_kv_result** result, conclave_error* error);

#ifdef __cplusplus
}
#endif

#endif
