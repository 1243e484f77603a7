#include "document/value.h"

#include "conclave/fields.h"

namespace conclave::inline v1::internal::config {

std::optional<long double> read_number(std::string_view text) {
  if (const auto value = parse_int(text)) return static_cast<long double>(*value);
  if (const auto value = parse_uint(text)) return static_cast<long double>(*value);
  if (const auto value = parse_double(text)) return *value;
  return std::nullopt;
}

ErrorText describe(const Value& value) {
  if (value.is_collection()) return value.is(Value::Kind::kList) ? "a list" : "a mapping";
  return value.is(Value::Kind::kNull) ? "null" : quote_value(value.text);
}

}  // namespace conclave::inline v1::internal::config
