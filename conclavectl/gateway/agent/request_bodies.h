// Reads the bodies of Consul's agent requests. Unsupported fields are refused by name, unless they are empty.
#pragma once

#include <string>
#include <utility>

#include "gateway/definition/format.h"

namespace gateway {

Definition parse_service_registration(const std::string& body);  // without Address, the address is empty
std::pair<std::string, Checks> parse_check_registration(const std::string& body);  // with the instance's ID
conclave::Health parse_check_update(const std::string& body);

void add_checks(Checks& checks, const Checks& added);  // replaces those with the same ID; refuses too many

// The entry of an instance's metadata that has its TaggedAddresses. Consul reserves such names.
inline constexpr const char* kTaggedAddressesKey = "consul-tagged-addresses";
std::string tagged_addresses_json(const conclave::Instance& instance);  // empty if it is absent or malformed

std::string storable_note(const std::string& text);  // short, and valid UTF-8

}  // namespace gateway
