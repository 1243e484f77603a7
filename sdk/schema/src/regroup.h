// Fields binds `pool: {size: 9}` and the key "pool.size" alike, so a schema's rules must reach both, whether the
// schema nests its properties or uses dotted names.
#pragma once

#include <optional>

#include "values.h"

namespace conclave::inline v1::internal {

// Returns `mapping` with its members nested or flattened to the names in the schema's `properties` and `required`.
// Null if it needs no change.
std::optional<Value> regroup(const Value& schema, const Value& mapping);

}  // namespace conclave::inline v1::internal
