// The _INIT macros as functions, for languages that cannot use macros. `size` is the size of the caller's struct, which
// may be older or newer than the library's: exactly that many bytes are written, and unknown fields become zero.
#ifndef CONCLAVE_C_DEFAULTS_H
#define CONCLAVE_C_DEFAULTS_H

#include "conclave_c/client.h"
#include "conclave_c/config.h"
#include "conclave_c/discovery.h"
#include "conclave_c/election.h"
#include "conclave_c/kv.h"
#include "conclave_c/registry.h"
#include "conclave_c/session.h"
#include "conclave_c/watch.h"

#ifdef __cplusplus
extern "C" {
#endif

CONCLAVE_API void conclave_client_options_init(conclave_client_options* options, size_t size);
CONCLAVE_API void conclave_config_options_init(conclave_config_options* options, size_t size);
CONCLAVE_API void conclave_delete_options_init(conclave_delete_options* options, size_t size);
CONCLAVE_API void conclave_discovery_options_init(conclave_discovery_options* options, size_t size);
CONCLAVE_API void conclave_get_options_init(conclave_get_options* options, size_t size);
CONCLAVE_API void conclave_leader_view_options_init(conclave_leader_view_options* options, size_t size);
CONCLAVE_API void conclave_pick_options_init(conclave_pick_options* options, size_t size);
CONCLAVE_API void conclave_put_options_init(conclave_put_options* options, size_t size);
CONCLAVE_API void conclave_range_options_init(conclave_range_options* options, size_t size);
CONCLAVE_API void conclave_service_options_init(conclave_service_options* options, size_t size);
CONCLAVE_API void conclave_session_options_init(conclave_session_options* options, size_t size);
CONCLAVE_API void conclave_watch_options_init(conclave_watch_options* options, size_t size);

#ifdef __cplusplus
}
#endif

#endif
