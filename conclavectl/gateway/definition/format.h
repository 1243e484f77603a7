// The keys and values of definitions, as docs/internals/format-gateway.md describes them.
#pragma once

#include <string>

#include "gateway/definition/definition.h"

namespace gateway {

inline constexpr const char* kDefinitionPrefix = "/gateway/v1/instances/";

// With an empty `service`, a scoped key is the prefix of all scoped keys for that ID.
std::string definition_key(const std::string& id, bool scoped, const std::string& service);
std::string definition_key(const Definition& definition);
std::string check_key(const std::string& check_id, bool scoped, const std::string& service);

conclave::HealthLevel parse_status(const std::string& text);

std::string encode_definition(const Definition& definition);
StoredDefinition decode_definition(const conclave::KeyValue& kv);  // throws kDataLoss

}  // namespace gateway
