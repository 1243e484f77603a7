// Merges the versions that several layers have of one document.
#pragma once

#include <string>
#include <vector>

#include "conclave/config_publisher.h"
#include "document/reader.h"

namespace conclave::inline v1::internal::config {

// If "config/orders/eu/" is a layer too, its keys are not also settings of "config/orders/".
bool belongs_to_inner_layer(const std::vector<std::string>& layers, const std::string& layer, const std::string& name);
bool has_own_keys(const std::vector<std::string>& layers, const std::string& layer, const ConfigMap& values);

// Whether the value of a key NAME.age is a number or a duration, as that of "cache.max.age" is, and so no secret.
bool is_ordinary_age(std::string_view value);

// Mappings merge recursively, null removes, and anything else replaces. A YAML key that is followed by nothing changes
// nothing.
Result<Value> merge_trees(const DocumentFormat& format, std::string_view name, const std::vector<Source>& sources,
                          const DocumentLimits& limits);

// The same as a document in that format.
Result<std::string> merge_texts(const DocumentFormat& format, std::string_view name,
                                const std::vector<Source>& sources);

}  // namespace conclave::inline v1::internal::config
