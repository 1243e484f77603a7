#include "conclave/schema.h"

#include <algorithm>

#include "checker.h"
#include "config/set_content.h"
#include "rules.h"
#include "typed_check.h"

namespace conclave {
inline namespace v1 {

namespace {

// The keys of a prefix as one mapping, named as ConfigSet::find resolves them.
internal::Value mapping_of(const internal::config::SetContent& content, bool keep_slashes) {
  using internal::Value;
  Value mapping{.kind = Value::Kind::kMapping};
  for (const auto& [name, text] : content.values) {
    const bool strip =
        content.slash_optional && !keep_slashes && name.starts_with('/') && !content.values.contains(name.substr(1));
    mapping.members.emplace_back(name.substr(strip ? 1 : 0), Value{.kind = Value::Kind::kUntyped, .text = text});
  }
  std::ranges::sort(mapping.members, {}, &Value::Member::first);
  return mapping;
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
  const auto& content = SetAccess::content(set);
  internal::Checker checker(*rules_, internal::CheckMode::kCoercing);
  auto checked = content.document ? checker.check(*content.document)
                                  : checker.check(mapping_of(content, rules_->has_leading_slashes));
  if (!checked) return fail(std::move(checked.error()));
  return SetAccess::with_trimmed(set, checker.padded_names());
}

struct internal::SchemaAccess {
  static const SchemaRules& rules(const Schema& schema) { return *schema.rules_; }
};

Status internal::check_typed(const Schema& schema, const Value& document, config::Layout layout) {
  const CheckMode mode = layout == config::Layout::kFlat ? CheckMode::kFlat : CheckMode::kTyped;
  return Checker(SchemaAccess::rules(schema), mode).check(document);
}

}  // namespace v1
}  // namespace conclave
