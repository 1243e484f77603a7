// The stored form of an instance, for programs that register instances of others under leases of their own.
#pragma once

#include <string>
#include <string_view>

#include "conclave/discovery.h"
#include "conclave/result.h"

namespace conclave {
inline namespace v1 {

std::string service_record_key(const Instance& instance);
std::string service_override_key(const Instance& instance);

// Validates as Registry::add does (kInvalidArgument), except that the ID may be up to 256 bytes of UTF-8 without
// slashes or control characters. `override_value`, the value of the override key, affects only the fields `Addr` and
// `override`, and is ignored if it is empty or invalid. The health reason is cut to 512 bytes.
Result<std::string> encode_service_record(const Instance& instance, std::string_view override_value = {});
Result<Instance> decode_service_record(std::string_view key, std::string_view value);

}  // namespace v1
}  // namespace conclave
