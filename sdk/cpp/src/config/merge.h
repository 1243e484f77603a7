// Merges the versions that several layers have of one document.
#pragma once

#include <string>
#include <vector>

#include "config/reader.h"

namespace conclave::inline v1::internal::config {

// Whether the value of a key NAME.age is a number or a duration, as that of "cache.max.age" is, and so no secret.
bool is_ordinary_age(std::string_view value);

// Mappings merge recursively, and anything else replaces. A YAML key that is followed by nothing changes nothing.
Result<Value> merge_trees(const DocumentFormat& format, std::string_view name, const std::vector<Source>& sources,
                          const DocumentLimits& limits);

// The same as a document in that format.
Result<std::string> merge_texts(const DocumentFormat& format, std::string_view name,
                                const std::vector<Source>& sources);

}  // namespace conclave::inline v1::internal::config
