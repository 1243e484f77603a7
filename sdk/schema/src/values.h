// Values as JSON Schema sees them.
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <string_view>

#include "document/value.h"

namespace conclave::inline v1::internal {

using config::Value;

inline bool is_true(const Value& value) { return value.is(Value::Kind::kBoolean) && value.text == "true"; }
inline bool is_text(const Value& value) { return value.is(Value::Kind::kString) || value.is(Value::Kind::kUntyped); }
inline Value string_value(std::string text) { return {.kind = Value::Kind::kString, .text = std::move(text)}; }

bool is_whole(long double number);
bool is_multiple(long double number, long double of);      // in decimal, so 0.3 is a multiple of 0.1
std::weak_ordering order(const Value& a, const Value& b);  // an arbitrary total order in which 1.0 equals 1

// The number that a value is, or that its untyped text reads as.
std::optional<long double> number_of(const Value& value);

std::string shown(const Value& value);      // as JSON, cut to a few words
ErrorText shown_value(const Value& value);  // the same, for a value of the document
std::string listed(const Value& values);    // the first 20 of them

}  // namespace conclave::inline v1::internal
