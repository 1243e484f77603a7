// JSON values as JSON Schema sees them.
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <string_view>

#include "codec/json.h"

namespace conclave::inline v1::internal {

// The member of an object that was parsed, as these are in the order of their names; null: it has none.
const Json* find(const Json& object, std::string_view name);

bool is_number(const Json& value);
long double exact(const Json& number);  // holds every integer of 64 bits
bool is_multiple(const Json& number, const Json& of);
bool is_of_type(const Json& value, std::string_view type);  // 1.0 is an integer
std::weak_ordering order(const Json& a, const Json& b);     // any one; 1.0 is 1
bool same(const Json& a, const Json& b);

// A text as what `types` (one, or a list) ask for, read as Fields does; nothing: it is a text, or no such value.
std::optional<Json> read_as(const Json& types, const std::string& text);

std::string shown(const Json& value);    // as JSON, cut to a few words
std::string listed(const Json& values);  // the first 20 of them

}  // namespace conclave::inline v1::internal
