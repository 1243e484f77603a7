// Keeps configuration values, which may be secrets, out of the log.
#pragma once

#include <string>

namespace conclave::inline v1::internal::config {

// Replaces the values in an error of a reader, a field or a schema with "<value>".
std::string without_values(std::string message);

}  // namespace conclave::inline v1::internal::config
