// YAML as libyaml reads it. Python, Ruby, Go and Java use that parser or a port of it, and it accepts files that
// YAML 1.2 and libfyaml refuse, such as a quoted text or a [...] that continues without indentation.
#pragma once

#include "document/lenient.h"

namespace conclave::inline v1::internal::releases {

// Accepts what libyaml or libfyaml accepts. Otherwise it returns the error of the parser that got further.
Result<config::Documents> parse_any_yaml(std::string_view text, const DocumentLimits& limits,
                                         config::Warnings& warnings);

}  // namespace conclave::inline v1::internal::releases
