// Reads the bodies of Consul's agent requests. Unsupported fields are refused by name, unless they are empty.
#pragma once

#include <string>
#include <utility>

#include "gateway/agent/definition.h"

namespace gateway {

Definition parse_service_registration(const std::string& body, const std::string& default_address);
std::pair<std::string, TtlCheck> parse_check_registration(const std::string& body);  // with the instance's ID
conclave::Health parse_check_update(const std::string& body);

const char* status_name(conclave::HealthLevel level);
std::string storable_note(const std::string& text);  // short, and valid UTF-8

}  // namespace gateway
