// Lays one value tree over another.
#pragma once

#include <string_view>

#include "document/value.h"

namespace conclave::inline v1::internal::config {

// Mappings merge recursively, null removes, and anything else replaces. A YAML key that is followed by nothing changes
// nothing. Members keep their order, and new ones follow. `server.port` and `port` within `server` are the same
// setting, and keep the spelling of `lower`.
void lay_over(Value& lower, Value upper);

// "allow" for "allow[0]" and "allow[1].host", and otherwise the name itself. Such names are replaced together.
std::string_view list_name(std::string_view name);

}  // namespace conclave::inline v1::internal::config
