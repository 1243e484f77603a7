#include "evaluation.h"

namespace conclave::inline v1::internal {

const Value* Evaluation::referenced(const Value& schema) const {
  const Value* reference = schema.find("$ref");
  return reference != nullptr ? rules_.references.at(reference) : nullptr;
}

const Value* Evaluation::item_schema(const Value& schema, std::size_t index) const {
  const Value* first = keyword(schema, "prefixItems");
  const Value* rest = keyword(schema, "items");
  if (rest != nullptr && rest->is(Value::Kind::kList)) {  // drafts before 2020-12
    first = rest;
    rest = keyword(schema, "additionalItems");
  }
  return first != nullptr && index < first->items.size() ? &first->items[index] : rest;
}

bool Evaluation::matches(const std::string& pattern, std::string_view text, const Place& place) {
  if (!spend(kWorkOfSchema + (pattern.size() + text.size()) / kBytesOfUnit)) return false;
  const Pattern::Match match = rules_.patterns.at(pattern).search(text, spent_, kWorkMax);
  if (match == Pattern::Match::kLimitExceeded) {
    pattern_failure_ = fault_at(place, "matching " + shown_value(string_value(std::string(text))) + " against " +
                                           config::printable(pattern, 200) + " exceeds the work or memory limit");
    spend(kWorkMax + 1);
  }
  return match == Pattern::Match::kYes;
}

Status Evaluation::status() const {
  if (spent_ <= kWorkMax) return {};
  return config::invalid(
      pattern_failure_.value_or("the schema recurses infinitely or exceeds the validation work limit"));
}

std::size_t work_to_compare(const Value& value) {
  std::size_t work = kWorkOfValue + value.text.size() / kBytesOfUnit;
  for (const Value& item : value.items) work += work_to_compare(item);
  for (const auto& [name, member] : value.members) work += name.size() / kBytesOfUnit + work_to_compare(member);
  return work;
}

}  // namespace conclave::inline v1::internal
