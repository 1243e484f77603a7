#include "expectation.h"

#include <utility>

namespace conclave::inline v1::internal {

std::set<std::string_view> mentioned_names(Evaluation& evaluation, const Value& schema) {
  std::set<std::string_view> names;
  const auto add = [&](std::string_view name) {
    if (evaluation.spend(kRoundsOfSorting + name.size() / kBytesOfUnit)) names.insert(name);
  };
  for (const char* keyword : {"properties", "required", "dependencies", "dependentRequired", "dependentSchemas"}) {
    const Value* all = evaluation.keyword(schema, keyword);
    if (all == nullptr || !evaluation.spend(kWorkOfValue)) continue;
    for (const Value& name : all->items) add(name.text);
    for (const auto& [name, dependents] : all->members) {
      add(name);
      for (const Value& dependent : dependents.items) add(dependent.text);
    }
  }
  return names;
}

const Expectation& Expectations::of(const Value& schema) {
  constexpr std::size_t kChainMax = 500;
  const auto [entry, is_new] = known_.try_emplace(&schema);  // a cycle finds this entry, which allows everything
  Expectation& known = entry->second;
  if (!is_new || !evaluation_.spend(kWorkOfSchema) || depth_ == kChainMax) return known;
  Expectation expectation = of_own_keywords(schema);
  ++depth_;
  add_subschemas(schema, expectation);
  --depth_;
  return known = std::move(expectation);
}

Expectation Expectations::of_own_keywords(const Value& schema) {
  if (schema.is(Value::Kind::kBoolean)) return {.types = is_true(schema) ? kAnyType : 0};
  Expectation own{.names = mentioned_names(evaluation_, schema)};
  if (const Value* types = evaluation_.keyword(schema, "type")) own.types = named_types(*types);
  if (const Value* constant = evaluation_.keyword(schema, "const")) own.types &= type_of_constant(*constant);
  if (const Value* constants = evaluation_.keyword(schema, "enum")) {
    TypeSet any = 0;
    for (const Value& constant : constants->items) any |= type_of_constant(constant);
    own.types &= any;
  }
  own.describes_object = !own.names.empty() || (own.types != kAnyType && (own.types & kObjectType) != 0);
  const auto has = [&](const char* keyword) { return evaluation_.keyword(schema, keyword) != nullptr; };
  if (has("patternProperties") || has("additionalProperties") || has("unevaluatedProperties")) own.maps = {&schema};
  own.describes_object |= !own.maps.empty() || has("propertyNames") || has("minProperties") || has("maxProperties");
  return own;
}

void Expectations::add_subschemas(const Value& schema, Expectation& expectation) {
  const auto add = [&](const Value* subschema) {
    if (subschema == nullptr) return kAnyType;
    const Expectation& inner = of(*subschema);
    expectation.describes_object |= inner.describes_object;
    if (evaluation_.spend(kWorkOfSchema * (inner.names.size() + inner.maps.size()))) {
      expectation.names.insert(inner.names.begin(), inner.names.end());
      expectation.maps.insert(inner.maps.begin(), inner.maps.end());
    }
    return inner.types;
  };
  expectation.types &= add(evaluation_.referenced(schema));
  if (const Value* all = evaluation_.keyword(schema, "allOf")) {
    for (const Value& one : all->items) expectation.types &= add(&one);
  }
  for (const char* keyword : {"anyOf", "oneOf"}) {
    const Value* alternatives = evaluation_.keyword(schema, keyword);
    if (alternatives == nullptr) continue;
    TypeSet any = 0;
    for (const Value& one : alternatives->items) any |= add(&one);
    expectation.types &= any;
  }
  if (const Value* condition = evaluation_.keyword(schema, "if")) {
    expectation.types &=
        (add(condition) & add(evaluation_.keyword(schema, "then"))) | add(evaluation_.keyword(schema, "else"));
  }
  if (const Value* excluded = evaluation_.keyword(schema, "not"); excluded != nullptr && !of(*excluded).names.empty())
    add(excluded);
}

TypeSet Expectations::type_of_constant(const Value& constant) {
  if (!evaluation_.spend(kWorkOfValue)) return 0;
  if (untyped_ == nullptr || constant.is_collection()) return type_of(constant);
  evaluation_.spend((is_text(constant) ? 0 : kWorkOfParsing) + untyped_->text.size() / kBytesOfUnit);
  return reads_as(constant, *untyped_) ? type_of(constant) : 0;
}

}  // namespace conclave::inline v1::internal
