// The ways to read text that has no type of its own.
#pragma once

#include <optional>

#include "values.h"

namespace conclave::inline v1::internal {

// A set of JSON types.
using TypeSet = unsigned;
constexpr TypeSet kNullType = 1, kBooleanType = 2, kIntegerType = 4, kFractionType = 8, kStringType = 16,
                  kArrayType = 32, kObjectType = 64, kAnyType = 127;

TypeSet type_of(const Value& value);      // 1.0 is an integer; untyped text is a string
TypeSet named_types(const Value& types);  // `types`: one name or a list

// Untyped text as YAML types it: a number, true, false, or else a string.
Value with_natural_type(const Value& untyped);
// Untyped text as one of `types`, read as Fields reads it. Null if it is a string or fits none of them.
std::optional<Value> read_as(TypeSet types, const Value& untyped);
// Like read_as, but a JSON array comes first and its items keep their types, and a string is returned as such.
std::optional<Value> read_flat_text(TypeSet types, const Value& untyped);
// Whether the text, read as the type of `scalar`, equals it. Ignores white space around the text.
bool reads_as(const Value& scalar, const Value& untyped);

}  // namespace conclave::inline v1::internal
