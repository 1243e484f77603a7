#include "conclave/schema.h"

#include <cmath>

#include "checker.h"
#include "conclave/fields.h"
#include "document/set_content.h"
#include "rules.h"
#include "typed_check.h"
#include "untyped.h"

namespace conclave {
inline namespace v1 {

namespace {

// The keys of a prefix as one mapping.
internal::Value mapping_of(const internal::config::SetContent& content) {
  using internal::Value;
  Value mapping{.kind = Value::Kind::kMapping};
  for (const auto& [name, text] : content.values) {
    mapping.members.emplace_back(
        name, Value{.kind = Value::Kind::kUntyped, .position = content.position_of(name), .text = text});
  }
  return mapping;
}

// Words such as "yes" stay untyped, because programs read them as booleans.
void give_natural_types(internal::Value& value) {
  if (value.is(internal::Value::Kind::kUntyped)) {
    internal::Value natural = internal::with_natural_type(value);
    if (natural.is(internal::Value::Kind::kString) && internal::parse_bool(value.text)) return;
    value = std::move(natural);
    // These are numbers in YAML, although no field reads them.
    const bool negative = value.text.starts_with('-');
    const std::string word = value.text.substr(negative || value.text.starts_with('+') ? 1 : 0);
    if (word == ".inf" || word == ".Inf" || word == ".INF") {
      value.kind = internal::Value::Kind::kNumber;
      value.number = negative ? -HUGE_VALL : HUGE_VALL;
    }
  }
  for (internal::Value& item : value.items) give_natural_types(item);
  for (auto& member : value.members) give_natural_types(member.second);
}

// Coercion lets 8 be a string, so it fails {"not": {"type": "string"}}. Values are therefore also valid with the types
// that a publisher gives them. Returns the names of the padded values.
Result<std::vector<std::string>> check_as_reloader(const internal::SchemaRules& rules, const internal::Value& document,
                                                   bool nested, const internal::HiddenMembers& hidden) {
  using internal::CheckMode;
  internal::Checker coercing(rules, CheckMode::kCoercing, hidden);
  const Status checked = coercing.check(document);
  if (checked) return coercing.padded_names();
  internal::Value typed = document;
  if (nested) give_natural_types(typed);
  internal::Checker published(rules, nested ? CheckMode::kCoercing : CheckMode::kFlat, hidden, true);
  if (published.check(typed)) return published.padded_names();
  return fail(checked.error());
}

Result<std::vector<std::string>> check_set(const internal::SchemaRules& rules, const ConfigSet& set,
                                           const internal::HiddenMembers& hidden) {
  const auto& content = internal::config::SetAccess::content(set);
  return content.document ? check_as_reloader(rules, *content.document, content.nested, hidden)
                          : check_as_reloader(rules, mapping_of(content), false, hidden);
}

}  // namespace

Result<Schema> Schema::parse(std::string_view text) {
  auto rules = internal::read_rules(text);
  if (!rules) return fail(Code::kInvalidArgument, "Schema: " + rules.error().message);
  return Schema(std::move(*rules));
}

Status Schema::check_document(std::string_view json) const {
  const auto document = internal::read_document(json);
  if (!document) return fail(document.error());
  return internal::Checker(*rules_, internal::CheckMode::kTyped).check(*document);
}

Status Schema::check(const ConfigSet& set) const {
  if (auto accepted = accept(set); !accepted) return fail(std::move(accepted.error()));
  return {};
}

Result<ConfigSet> Schema::accept(const ConfigSet& set) const {
  const auto padded = check_set(*rules_, set, nullptr);
  if (!padded) return fail(padded.error());
  return internal::config::SetAccess::with_trimmed(set, *padded);
}

struct internal::SchemaAccess {
  static const SchemaRules& rules(const Schema& schema) { return *schema.rules_; }
};

Status internal::check_typed(const Schema& schema, const Value& document, config::Layout layout,
                             const HiddenMembers& hidden) {
  const CheckMode mode = layout == config::Layout::kFlat ? CheckMode::kFlat : CheckMode::kTyped;
  return Checker(SchemaAccess::rules(schema), mode, hidden).check(document);
}

Status internal::check_coercing(const Schema& schema, const ConfigSet& set, const HiddenMembers& hidden) {
  const auto checked = check_set(SchemaAccess::rules(schema), set, hidden);
  return checked ? Status() : fail(checked.error());
}

Status internal::check_coercing(const Schema& schema, const Value& document, config::Layout layout,
                                const HiddenMembers& hidden) {
  const auto checked =
      check_as_reloader(SchemaAccess::rules(schema), document, layout == config::Layout::kNested, hidden);
  return checked ? Status() : fail(checked.error());
}

bool internal::is_about_other_members(const Schema& schema, const std::vector<std::string>& names) {
  Evaluation evaluation(SchemaAccess::rules(schema), CheckMode::kCoercing);
  Expectations expectations(evaluation);
  const Expectation& root = expectations.of(evaluation.root());
  bool has_rules = !root.names.empty();
  for (const std::string& name : names) {
    if (root.names.contains(name)) return false;
    for (const Value* map : root.maps) {
      has_rules |= map->find("patternProperties") != nullptr;
      for (const AppliedSchema& rule : schemas_for(evaluation, {{map}}, {.name = name})) {
        if (rule.schema != map->find("additionalProperties") || !rule.schema->members.empty()) return false;
      }
    }
  }
  return has_rules;
}

}  // namespace v1
}  // namespace conclave
