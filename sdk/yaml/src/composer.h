// Turns YAML events into value trees: resolves tags, aliases and merge keys.
#pragma once

#include <functional>

#include "document/lenient.h"
#include "event_parser.h"

namespace conclave::inline v1::internal::config {

using YamlEvents = std::function<Result<YamlEvent>()>;

// Returns the documents that are not empty; a second one is an error. With `lenient`, there
// may be any number, unknown tags are ignored, and unquoted scalars get the types of the YAML 1.2 core schema.
Result<Documents> compose_yaml(const YamlEvents& next, const DocumentLimits& limits, Warnings* lenient);

}  // namespace conclave::inline v1::internal::config
