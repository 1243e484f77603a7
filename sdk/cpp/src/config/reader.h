// The one path from a document's bytes to a value tree and a ConfigSet. A format only supplies its Syntax.
#pragma once

#include <string_view>

#include "conclave/config_set.h"
#include "conclave/document.h"
#include "conclave/result.h"
#include "config/value.h"

namespace conclave::inline v1::internal::config {

// Parses what decode_document returned, using a TreeBuilder with these limits.
using Syntax = Result<Value> (*)(std::string_view text, const DocumentLimits& limits);

Result<Value> parse_json(std::string_view text, const DocumentLimits& limits);

Result<Value> read_tree(Syntax syntax, std::string_view bytes, const DocumentLimits& limits);

// In a flat format, "log" and "log.level" are unrelated names. In a nested one, "log" must then be a mapping.
enum class Layout : bool { kFlat, kNested };

Result<ConfigSet> read_set(Syntax syntax, Layout layout, std::string_view bytes, Revision revision,
                           const DocumentLimits& limits);

}  // namespace conclave::inline v1::internal::config
