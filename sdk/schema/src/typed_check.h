// Validation at publishing time, where a document is checked with its own types.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "conclave/result.h"
#include "conclave/schema.h"
#include "document/reader.h"
#include "document/value.h"

namespace conclave::inline v1::internal {

// Whether an encrypted value may supply the member with this dotted path, or members within it. The root's path is
// empty. Such members count as present. Null: the document is complete.
using HiddenMembers = std::function<bool(const std::string& path)>;

// kNested: `document` has no untyped text, and the verdict is the specification's.
// kFlat: `document` is one mapping of untyped texts, whose dotted names stand for nesting.
// The members of every mapping are sorted by name. Errors are those of Schema::check_document.
Status check_typed(const Schema& schema, const config::Value& document, config::Layout layout,
                   const HiddenMembers& hidden = nullptr);

// Schema::check for a set that may be incomplete.
Status check_coercing(const Schema& schema, const ConfigSet& set, const HiddenMembers& hidden);
Status check_coercing(const Schema& schema, const config::Value& document, config::Layout layout,
                      const HiddenMembers& hidden);

// Whether the schema has rules for members, but none for any of these.
bool is_about_other_members(const Schema& schema, const std::vector<std::string>& names);

}  // namespace conclave::inline v1::internal
