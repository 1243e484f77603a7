// Validates the arguments of registrations and views. Errors are kInvalidArgument, and name the field.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "conclave/discovery.h"
#include "conclave/result.h"

namespace conclave::inline v1::internal {

Status check_record_name(const char* field, const std::string& name);
Status check_instance(const Instance& instance);  // all fields except the ID
Status check_weight(int weight);
// The part of the record size limit that an update cannot change.
std::size_t fixed_bytes_of(const Instance& instance);
Status check_metadata(const std::map<std::string, std::string>& metadata, std::size_t fixed_bytes);
Status check_protection(const ExpiryProtection& protection);

}  // namespace conclave::inline v1::internal
