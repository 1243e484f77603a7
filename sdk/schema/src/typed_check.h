// Validation at publishing time, where a document is checked with its own types.
#pragma once

#include "conclave/result.h"
#include "conclave/schema.h"
#include "config/reader.h"
#include "config/value.h"

namespace conclave::inline v1::internal {

// kNested: `document` has no untyped text, and the verdict is the specification's.
// kFlat: `document` is one mapping of untyped texts, whose dotted names stand for nesting.
// The members of every mapping are sorted by name. Errors are those of Schema::check_document.
Status check_typed(const Schema& schema, const config::Value& document, config::Layout layout);

}  // namespace conclave::inline v1::internal
