#include "schema_stack.h"

#include <algorithm>
#include <set>
#include <utility>

namespace conclave::inline v1::internal {
namespace {

bool has_rules_for_parts(const Value& schema) {
  constexpr std::string_view kPartKeywords[] = {"properties", "patternProperties", "additionalProperties", "required",
                                                "items",      "prefixItems"};
  return std::ranges::any_of(kPartKeywords, [&](std::string_view name) { return schema.find(name) != nullptr; });
}

}  // namespace

AppliedSchemas schemas_for(Evaluation& evaluation, const AppliedSchemas& outer, const Place& place) {
  AppliedSchemas inner;
  for (const AppliedSchema& parent : outer) {
    if (!evaluation.spend(2 * kWorkOfValue + place.name.size() / kBytesOfUnit)) break;
    const auto add = [&](const Value* schema) {
      if (schema != nullptr) inner.push_back({schema, parent.condition});
    };
    if (place.index) {
      add(evaluation.item_schema(*parent.schema, *place.index));
      continue;
    }
    const std::size_t before = inner.size();
    if (const Value* properties = evaluation.keyword(*parent.schema, "properties")) add(properties->find(place.name));
    if (const Value* patterns = evaluation.keyword(*parent.schema, "patternProperties")) {
      for (const auto& [pattern, schema] : patterns->members) {
        if (evaluation.matches(pattern, place.name, place)) add(&schema);
      }
    }
    if (inner.size() == before) add(evaluation.keyword(*parent.schema, "additionalProperties"));
  }
  return inner;
}

void SchemaStack::pop() {
  if (applied_.size() == entries_.size()) applied_.pop_back();
  entries_.pop_back();
}

const AppliedSchemas& SchemaStack::applied() {
  for (std::size_t i = applied_.size(); i < entries_.size(); ++i) {
    AppliedSchemas all;
    AppliedSchemas added;
    if (i > 0 && entries_[i].place != entries_[i - 1].place) {
      added = schemas_for(evaluation_, applied_.back(), *entries_[i].place);
    } else if (i > 0 && evaluation_.spend(kRoundsOfSorting * applied_.back().size())) {
      all = applied_.back();
    }
    added.push_back(entries_[i].schema);
    add_unconditional(std::move(added), all);
    applied_.push_back(std::move(all));
  }
  return applied_.back();
}

// Adds the schemas and what they include by $ref and allOf. Of the latter, those without rules for members or items are
// left out, because an Expectation covers them.
void SchemaStack::add_unconditional(AppliedSchemas added, AppliedSchemas& all) {
  std::set<std::pair<const Value*, bool>> seen;
  for (const AppliedSchema& one : all) seen.emplace(one.schema, one.condition);
  const std::size_t given = added.size();
  for (std::size_t i = 0; i < added.size() && evaluation_.spend(kRoundsOfSorting); ++i) {
    const auto [schema, condition] = added[i];
    if (!seen.emplace(schema, condition).second) continue;
    if (i < given || has_rules_for_parts(*schema)) all.push_back(added[i]);
    if (const Value* target = evaluation_.referenced(*schema)) added.push_back({target, condition});
    if (const Value* parts = evaluation_.keyword(*schema, "allOf")) {
      for (const Value& part : parts->items) added.push_back({&part, condition});
    }
  }
}

}  // namespace conclave::inline v1::internal
