// Writes a value tree in the format that it was read from. Numbers and unquoted YAML scalars keep their spelling, so
// that any parser gives them the same type as before. Members keep their order. Comments are lost.
#pragma once

#include <string>

#include "document/value.h"

namespace conclave::inline v1::internal::config {

std::string write_json(const Value& document);
std::string write_yaml(const Value& document);
std::string write_toml(const Value& document);

}  // namespace conclave::inline v1::internal::config
