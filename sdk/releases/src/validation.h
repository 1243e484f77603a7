// Checks a set of values before it becomes a release: limits, syntax and the schema.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/config_releases.h"
#include "config/release_layout.h"

namespace conclave::inline v1::internal::releases {

std::vector<ConfigProblem> find_problems(const std::string& prefix, const Values& values,
                                         const std::optional<SchemaRecord>& schema);

// Only the schema's verdict, or the syntax error of the document that it describes.
std::optional<ConfigProblem> find_violation(const std::string& prefix, const Values& values,
                                            const SchemaRecord& schema);

Status check_schema(const SchemaRecord& schema);  // kInvalidArgument if it cannot be used

// Requires UTF-8 within the limit. `what` names the text in the error.
Status check_text(const std::string& what, std::string_view text, std::size_t bytes_max);

Result<Selector> selector_from(const CanarySelector& selector);

std::string join_problems(const std::vector<ConfigProblem>& problems);

}  // namespace conclave::inline v1::internal::releases
