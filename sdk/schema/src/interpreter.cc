#include "interpreter.h"

#include <algorithm>
#include <string>
#include <utility>

#include "regroup.h"

namespace conclave::inline v1::internal {

std::optional<Value> Interpreter::typed(CheckMode mode, const Value& schema, const Value& value) {
  if (value.is(Value::Kind::kUntyped)) {
    if (!evaluation_.spend(kWorkOfParsing)) return std::nullopt;
    if (mode == CheckMode::kCoercing) return coerced_text(schema, value);
    return flat_text(stack_.applied(), evaluation_.keyword(schema, "type") != nullptr, value);
  }
  if (evaluation_.mode() == CheckMode::kTyped || !value.is(Value::Kind::kMapping)) return std::nullopt;
  const TypeSet types = allowed_types(stack_.applied(), expectations_);
  const bool brackets = !value.members.empty() && value.members.front().first.starts_with('[');
  const bool list = (types & kArrayType) != 0 && (brackets || (types & kObjectType) == 0);
  if (!list || !evaluation_.spend(kRoundsOfSorting * work_to_compare(value))) return std::nullopt;
  return indexed_list(value, evaluation_.mode());
}

std::optional<Value> Interpreter::regrouped(const Value& schema, const Value& mapping) {
  if (evaluation_.mode() == CheckMode::kTyped) return std::nullopt;
  const auto is_about_members = [](const Value::Member& keyword) {
    const std::string& name = keyword.first;
    return name.starts_with("propert") || name.ends_with("Properties") || name.starts_with("dependen") ||
           name == "required";
  };
  if (!evaluation_.spend(schema.members.size()) || std::ranges::none_of(schema.members, is_about_members))
    return std::nullopt;
  return regroup(evaluation_, expectations_, stack_, schema, mapping);
}

std::optional<Value> Interpreter::with_typed_items(const Value& list, const Place& place) {
  if (evaluation_.mode() != CheckMode::kFlat || !evaluation_.spend(work_to_compare(list))) return std::nullopt;
  Value result = list;
  for (std::size_t i = 0; i < list.items.size() && evaluation_.spend(kWorkOfParsing); ++i) {
    if (!list.items[i].is(Value::Kind::kUntyped)) continue;
    const AppliedSchemas schemas = schemas_for(evaluation_, stack_.applied(), {.above = &place, .index = i});
    if (auto read = flat_text(schemas, true, list.items[i])) result.items[i] = std::move(*read);
  }
  return result;
}

std::optional<Value> Interpreter::coerced_text(const Value& schema, const Value& text) {
  const Value* own = evaluation_.keyword(schema, "type");
  const TypeSet types = own != nullptr ? named_types(*own) : allowed_types(stack_.applied(), expectations_);
  if (own == nullptr && (types & (kArrayType | kStringType)) != kArrayType) return std::nullopt;
  auto read = evaluation_.spend(text.text.size()) ? read_as(types, text) : std::nullopt;
  // The keywords for numbers and strings work on untyped text. Only those for lists need another schema's `type`.
  if (own == nullptr && read && !read->is(Value::Kind::kList)) return std::nullopt;
  return read;
}

std::optional<Value> Interpreter::flat_text(const AppliedSchemas& schemas, bool needs_type, const Value& text) {
  const TypeSet types = allowed_types(schemas, expectations_);
  if (!evaluation_.spend(kWorkOfValue * text.text.size())) return std::nullopt;
  Expectations for_this_text(evaluation_, &text);
  auto read = read_flat_text(allowed_types(schemas, for_this_text), text);
  if (!read) return read_flat_text(types, text);  // invalid, but the message should name the enum and not the type
  if (types == kAnyType && !needs_type && !read->is(Value::Kind::kList)) return std::nullopt;
  return read;
}

TypeSet Interpreter::allowed_types(const AppliedSchemas& schemas, Expectations& expectations) {
  TypeSet types = kAnyType;
  for (const AppliedSchema& one : schemas) {
    if (evaluation_.spend(1) && !one.condition) types &= expectations.of(*one.schema).types;
  }
  return types;
}

}  // namespace conclave::inline v1::internal
