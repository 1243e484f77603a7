// Values as JSON Schema sees them.
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <string_view>

#include "config/value.h"

namespace conclave::inline v1::internal {

using config::Value;

inline bool is_true(const Value& value) { return value.is(Value::Kind::kBoolean) && value.text == "true"; }
inline bool is_text(const Value& value) { return value.is(Value::Kind::kString) || value.is(Value::Kind::kUntyped); }
inline Value string_value(std::string text) { return {.kind = Value::Kind::kString, .text = std::move(text)}; }

bool is_multiple(long double number, long double of);
bool is_of_type(const Value& value, std::string_view type);  // 1.0 is an integer; untyped text is a string
bool names_type(const Value& types, std::string_view type);  // `types`: one name or a list
std::weak_ordering order(const Value& a, const Value& b);    // an arbitrary total order in which 1.0 equals 1

// The number that a value is, or that its untyped text reads as.
std::optional<long double> number_of(const Value& value);
// Untyped text as YAML types it: a number, true, false, or else a string.
Value with_natural_type(const Value& untyped);
// Untyped text as one of `types`, read as Fields reads it. Null if it is a string or fits none of them.
std::optional<Value> read_as(const Value& types, const Value& untyped);

std::string shown(const Value& value);    // as JSON, cut to a few words
std::string listed(const Value& values);  // the first 20 of them

}  // namespace conclave::inline v1::internal
