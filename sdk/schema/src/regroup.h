// Fields binds `pool: {size: 9}` and the key "pool.size" alike, so a schema's rules must reach both, whether the
// schema nests its properties or uses dotted names.
#pragma once

#include <optional>

#include "expectation.h"
#include "schema_stack.h"

namespace conclave::inline v1::internal {

// Returns `mapping` with its members nested or flattened to the names that `schema`, the top of `stack`, expects.
// Null if it needs no change.
std::optional<Value> regroup(Evaluation& evaluation, Expectations& expectations, SchemaStack& stack,
                             const Value& schema, const Value& mapping);

// The list that names such as "[0].host" and "1.host" stand for. Null unless they count from 0 without a gap.
std::optional<Value> indexed_list(const Value& mapping, CheckMode mode);

}  // namespace conclave::inline v1::internal
