// The structs of this version on 64-bit machines. A number here changes for a struct with struct_size only, and only
// upwards; a member never moves.
#include "scenarios.h"

#define SIZE_IS(type, size) typedef char size_of_##type[sizeof(type) == (size) ? 1 : -1]
#define LIES_AT(type, member, offset) typedef char type##_##member[offsetof(type, member) == (offset) ? 1 : -1]

#if defined(__LP64__)
SIZE_IS(conclave_error, 512);
SIZE_IS(conclave_str, 16);
SIZE_IS(conclave_pair, 32);
SIZE_IS(conclave_client_options, 224);
SIZE_IS(conclave_get_options, 40);
SIZE_IS(conclave_range_options, 96);
SIZE_IS(conclave_put_options, 48);
SIZE_IS(conclave_delete_options, 48);
SIZE_IS(conclave_watch_options, 72);
SIZE_IS(conclave_session_options, 56);
SIZE_IS(conclave_service_options, 200);
SIZE_IS(conclave_discovery_options, 128);
SIZE_IS(conclave_pick_options, 88);
SIZE_IS(conclave_config_options, 176);
SIZE_IS(conclave_leader_view_options, 40);

LIES_AT(conclave_error, message, 8);
LIES_AT(conclave_key_value, lease, 56);
LIES_AT(conclave_event, previous, 16);
LIES_AT(conclave_event, synthetic, 24);
LIES_AT(conclave_gap, reason, 16);
LIES_AT(conclave_client_options, user, 64);
LIES_AT(conclave_range_options, prefix, 80);
LIES_AT(conclave_put_options, lease, 24);
LIES_AT(conclave_watch_options, relist, 64);
LIES_AT(conclave_service_options, metadata, 104);
LIES_AT(conclave_service_options, user, 168);
LIES_AT(conclave_instance, port, 112);
LIES_AT(conclave_instance, started_ms, 152);
LIES_AT(conclave_config_options, validate, 56);
LIES_AT(conclave_contender, since_ms, 64);

// Fields added in release 0.2 begin where the structs of release 0.1 ended.
LIES_AT(conclave_client_options, ca_file, 72);
LIES_AT(conclave_config_options, adoption, 88);
LIES_AT(conclave_discovery_options, filter_version, 80);
LIES_AT(conclave_pick_options, filter_version, 40);
LIES_AT(conclave_service_options, tags, 176);
LIES_AT(conclave_instance, tags, 160);
LIES_AT(conclave_discovery_options, filter_tags, 112);
LIES_AT(conclave_pick_options, filter_tags, 72);
LIES_AT(conclave_session_options, reopen, 48);
// The same for release 0.3.
LIES_AT(conclave_client_options, on_state, 192);
LIES_AT(conclave_client_options, inline_done, 216);
LIES_AT(conclave_config_options, allow_empty, 136);
// The same for release 0.5.
LIES_AT(conclave_service_options, check_timeout_ms, 192);
LIES_AT(conclave_config_options, inherits, 144);
LIES_AT(conclave_config_options, identity_file, 160);
// The same for release 0.6.
LIES_AT(conclave_instance, health_unknown, 176);
#endif

// Nothing to do at run time: that this file compiles is the check.
void check_layout(void) {}
