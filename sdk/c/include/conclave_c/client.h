// The connection to a cluster; safe to use from all threads.
#ifndef CONCLAVE_C_CLIENT_H
#define CONCLAVE_C_CLIENT_H

#include "conclave_c/types.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct conclave_client conclave_client;

typedef int32_t conclave_log_level;
enum { CONCLAVE_LOG_INFO = 0, CONCLAVE_LOG_WARNING = 1, CONCLAVE_LOG_ERROR = 2 };

typedef int32_t conclave_connection_state;
enum {
  CONCLAVE_CONNECTING = 0,  // no member has answered lately
  CONCLAVE_CONNECTED = 1,
  CONCLAVE_CLOSED = 2,
  CONCLAVE_DEGRADED = 3,           // calls are answered, but a member failed and has not recovered yet
  CONCLAVE_SERVING_FROM_CACHE = 4  // no member answers; views give their copy from disk
};

typedef struct conclave_client_options {
  size_t struct_size;
  conclave_str endpoints;    // comma-separated: "http://a:2379,http://b:2379"; at least one
  conclave_str key_prefix;   // put before every key and name; taken off again in answers
  int64_t call_timeout_ms;   // of calls with timeout -1; -1: 5 s
  int64_t callback_threads;  // 1 to 64; those beyond two start on demand
  void (*log)(conclave_log_level level, conclave_str line, void* user);  // on a callback thread, one line at a time
  void* user;
  // TLS. The files are PEM, and are reloaded when they change. With any of these set, "host:port" means https.
  conclave_str ca_file;      // trusted CAs; empty: the system's
  conclave_str cert_file;    // client certificate for mutual TLS
  conclave_str key_file;     // its unencrypted key
  conclave_str server_name;  // expected in server certificates; empty: the endpoint's host
  // Password login. Set either `password` or `password_file`.
  conclave_str user_name;
  conclave_str password;
  conclave_str password_file;
  int64_t follow_members;  // not 0: also use the client URLs in the cluster's member list
  // On a callback thread, when conclave_client_state has changed. A short change may go unnoticed.
  void (*on_state)(conclave_connection_state state, conclave_str why, void* user);
  int64_t quiet;            // not 0: without `log`, do not write warnings to stderr
  int64_t use_environment;  // not 0: the environment supplies the fields that are empty or 0 here
  int64_t inline_done;      // not 0: the `done` of *_start calls bypasses the callback threads; see nonblocking.h
} conclave_client_options;
#define CONCLAVE_CLIENT_OPTIONS_INIT                                                                           \
  {                                                                                                            \
    sizeof(conclave_client_options), {NULL, 0}, {NULL, 0}, -1, 2, NULL, NULL, {NULL, 0}, {NULL, 0}, {NULL, 0}, \
        {NULL, 0}, {NULL, 0}, {NULL, 0}, {NULL, 0}, 0, NULL, 0, 0, 0                                           \
  }

// Checks the options and returns at once; members that do not answer are no error here. CONCLAVE_INVALID_ARGUMENT: no
// endpoint, or a malformed one. `options` NULL: all from the environment, CONCLAVE_ENDPOINTS (http://127.0.0.1:2379 if
// unset), CONCLAVE_KEY_PREFIX, CONCLAVE_CA_FILE, CONCLAVE_SDK_CERT_FILE, CONCLAVE_SDK_KEY_FILE, CONCLAVE_USER,
// CONCLAVE_PASSWORD_FILE, CONCLAVE_FOLLOW_MEMBERS and CONCLAVE_SDK_QUIET.
CONCLAVE_API conclave_code conclave_client_open(const conclave_client_options* options, conclave_client** client,
                                                conclave_error* error);
CONCLAVE_API conclave_connection_state conclave_client_state(const conclave_client* client);  // in memory

// Returns the metrics of the client and its objects, which the caller frees, or NULL for NULL. It does not block.
typedef struct conclave_metrics conclave_metrics;
CONCLAVE_API conclave_metrics* conclave_client_metrics(const conclave_client* client);
// Returns them in Prometheus' text format, for a /metrics page.
CONCLAVE_API conclave_str conclave_metrics_text(const conclave_metrics* metrics);
CONCLAVE_API void conclave_metrics_free(conclave_metrics* metrics);

// Ends everything made from this client (sessions are revoked, watches end), waits for that, and tells. Afterwards
// every call gives CONCLAVE_FAILED_PRECONDITION.
CONCLAVE_API conclave_code conclave_client_close(conclave_client* client, int64_t timeout_ms, conclave_error* error);

// What was made from the client goes on. When all of it is freed, everything ends within 200 ms.
CONCLAVE_API void conclave_client_free(conclave_client* client);

#ifdef __cplusplus
}
#endif

#endif
