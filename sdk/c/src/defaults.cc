#include "conclave_c/defaults.h"

#include <algorithm>
#include <cstring>

namespace {

template <class Options>
void write_defaults(Options* options, std::size_t size, Options defaults) {
  if (options == nullptr) return;
  defaults.struct_size = size;
  std::memset(options, 0, size);
  std::memcpy(options, &defaults, std::min(size, sizeof defaults));
}

}  // namespace

void conclave_client_options_init(conclave_client_options* options, size_t size) {
  write_defaults(options, size, CONCLAVE_CLIENT_OPTIONS_INIT);
}
void conclave_config_options_init(conclave_config_options* options, size_t size) {
  write_defaults(options, size, CONCLAVE_CONFIG_OPTIONS_INIT);
}
void conclave_delete_options_init(conclave_delete_options* options, size_t size) {
  write_defaults(options, size, CONCLAVE_DELETE_OPTIONS_INIT);
}
void conclave_discovery_options_init(conclave_discovery_options* options, size_t size) {
  write_defaults(options, size, CONCLAVE_DISCOVERY_OPTIONS_INIT);
}
void conclave_get_options_init(conclave_get_options* options, size_t size) {
  write_defaults(options, size, CONCLAVE_GET_OPTIONS_INIT);
}
void conclave_leader_view_options_init(conclave_leader_view_options* options, size_t size) {
  write_defaults(options, size, CONCLAVE_LEADER_VIEW_OPTIONS_INIT);
}
void conclave_pick_options_init(conclave_pick_options* options, size_t size) {
  write_defaults(options, size, CONCLAVE_PICK_OPTIONS_INIT);
}
void conclave_put_options_init(conclave_put_options* options, size_t size) {
  write_defaults(options, size, CONCLAVE_PUT_OPTIONS_INIT);
}
void conclave_range_options_init(conclave_range_options* options, size_t size) {
  write_defaults(options, size, CONCLAVE_RANGE_OPTIONS_INIT);
}
void conclave_service_options_init(conclave_service_options* options, size_t size) {
  write_defaults(options, size, CONCLAVE_SERVICE_OPTIONS_INIT);
}
void conclave_session_options_init(conclave_session_options* options, size_t size) {
  write_defaults(options, size, CONCLAVE_SESSION_OPTIONS_INIT);
}
void conclave_watch_options_init(conclave_watch_options* options, size_t size) {
  write_defaults(options, size, CONCLAVE_WATCH_OPTIONS_INIT);
}
