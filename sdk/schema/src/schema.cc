#include "conclave/schema.h"

#include "checker.h"
#include "document/set_content.h"
#include "rules.h"
#include "typed_check.h"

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

Status check_set(internal::Checker& checker, const ConfigSet& set) {
  const auto& content = internal::config::SetAccess::content(set);
  return content.document ? checker.check(*content.document) : checker.check(mapping_of(content));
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
  using internal::config::SetAccess;
  internal::Checker checker(*rules_, internal::CheckMode::kCoercing);
  auto checked = check_set(checker, set);
  if (!checked) return fail(std::move(checked.error()));
  return SetAccess::with_trimmed(set, checker.padded_names());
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
  const SchemaRules& rules = SchemaAccess::rules(schema);
  Checker checker(rules, CheckMode::kCoercing, hidden);
  return check_set(checker, set);
}

}  // namespace v1
}  // namespace conclave
