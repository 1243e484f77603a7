#include "untyped.h"

#include <string>
#include <utility>

#include "conclave/fields.h"
#include "rules.h"

namespace conclave::inline v1::internal {
namespace {

using Kind = Value::Kind;

constexpr std::pair<std::string_view, TypeSet> kTypeNames[] = {{"string", kStringType},
                                                               {"object", kObjectType},
                                                               {"array", kArrayType},
                                                               {"boolean", kBooleanType},
                                                               {"null", kNullType},
                                                               {"integer", kIntegerType},
                                                               {"number", kIntegerType | kFractionType}};

Value boolean_value(bool value, config::Position position) {
  return {.kind = Kind::kBoolean, .position = position, .text = value ? "true" : "false"};
}

void set_positions(Value& value, config::Position position) {
  value.position = position;
  for (Value& item : value.items) set_positions(item, position);
  for (auto& member : value.members) set_positions(member.second, position);
}

}  // namespace

TypeSet type_of(const Value& value) {
  if (value.is(Kind::kNumber)) return is_whole(value.number) ? kIntegerType : kFractionType;
  if (value.is_collection()) return value.is(Kind::kList) ? kArrayType : kObjectType;
  if (is_text(value)) return kStringType;
  return value.is(Kind::kBoolean) ? kBooleanType : kNullType;
}

TypeSet named_types(const Value& types) {
  for (const auto& [name, set] : kTypeNames) {
    if (types.text == name) return set;
  }
  TypeSet all = 0;
  for (const Value& type : types.items) all |= named_types(type);
  return all;
}

Value with_natural_type(const Value& untyped) {
  const std::string_view word = trim_value(untyped.text);
  if (const auto number = number_of(untyped)) {
    return {.kind = Kind::kNumber, .position = untyped.position, .number = *number, .text = std::string(word)};
  }
  const bool yes = config::equals_ignoring_case(word, "true");
  if (yes || config::equals_ignoring_case(word, "false")) return boolean_value(yes, untyped.position);
  return {.kind = Kind::kString, .position = untyped.position, .text = untyped.text};
}

std::optional<Value> read_as(TypeSet types, const Value& untyped) {
  if (Value natural = with_natural_type(untyped); (types & type_of(natural) & ~kStringType) != 0) return natural;
  if ((types & kStringType) != 0) return std::nullopt;
  if ((types & kBooleanType) != 0) {
    if (const auto value = parse_bool(untyped.text)) return boolean_value(*value, untyped.position);
  }
  if ((types & kArrayType) == 0) return std::nullopt;
  auto items = parse_list(untyped.text);
  if (!items) return std::nullopt;
  Value list{.kind = Kind::kList, .position = untyped.position};
  list.items.reserve(items->size());
  for (std::string& item : *items)
    list.items.push_back({.kind = Kind::kUntyped, .position = untyped.position, .text = std::move(item)});
  return list;
}

std::optional<Value> read_flat_text(TypeSet types, const Value& untyped) {
  if ((types & kArrayType) != 0 && trim_value(untyped.text).starts_with('[')) {
    if (auto array = read_document(untyped.text)) {
      set_positions(*array, untyped.position);
      return std::move(*array);
    }
  }
  if (auto read = read_as(types, untyped); read || (types & kStringType) == 0) return read;
  return Value{.kind = Kind::kString, .position = untyped.position, .text = untyped.text};
}

bool reads_as(const Value& scalar, const Value& untyped) {
  if (is_text(scalar)) return scalar.text == untyped.text || scalar.text == trim_value(untyped.text);
  if (scalar.is(Kind::kNumber)) return number_of(untyped) == scalar.number;
  const auto flag = parse_bool(untyped.text);
  return scalar.is(Kind::kBoolean) && flag && *flag == is_true(scalar);
}

}  // namespace conclave::inline v1::internal
