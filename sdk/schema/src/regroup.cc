#include "regroup.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace conclave::inline v1::internal {
namespace {

bool may_describe_object(const Value& schema) {
  if (const Value* types = schema.find("type")) return names_type(*types, "object");
  constexpr std::string_view kKeywords[] = {
      "properties", "patternProperties", "additionalProperties", "required", "$ref", "allOf", "anyOf", "oneOf"};
  return std::ranges::any_of(kKeywords, [&](std::string_view keyword) { return schema.find(keyword) != nullptr; });
}

class Regrouper {
 public:
  Regrouper(const Value& schema, const Value& mapping) : mapping_(mapping), properties_(schema.find("properties")) {
    if (properties_ != nullptr) {
      for (const auto& property : properties_->members) declared_.insert(property.first);
    }
    if (const Value* required = schema.find("required")) {
      for (const Value& name : required->items) declared_.insert(name.text);
    }
  }

  std::optional<Value> run() {
    const auto moves = [this](const Value::Member& member) {
      return must_flatten(member.first, member.second) || parent_of(member.first).has_value();
    };
    if (std::ranges::none_of(mapping_.members, moves)) return std::nullopt;
    for (const auto& [name, value] : mapping_.members) add(name, value);
    Value result{.kind = Value::Kind::kMapping, .position = mapping_.position};
    for (auto& [name, value] : members_) {
      std::ranges::stable_sort(value.members, {}, &Value::Member::first);
      result.members.emplace_back(name, std::move(value));
    }
    return result;
  }

 private:
  bool must_flatten(const std::string& name, const Value& value) const {
    if (!value.is_collection() || declared_.contains(name)) return false;
    const std::string prefix = name + '.';
    const auto next = declared_.lower_bound(prefix);
    return next != declared_.end() && next->starts_with(prefix);
  }

  // The declared object that an undeclared dotted name belongs to.
  std::optional<std::string_view> parent_of(std::string_view name) const {
    if (declared_.contains(name)) return std::nullopt;
    for (std::size_t dot = name.find('.'); dot != name.npos; dot = name.find('.', dot + 1)) {
      const std::string_view parent = name.substr(0, dot);
      if (!declared_.contains(parent)) continue;
      const Value* rules = properties_ != nullptr ? properties_->find(parent) : nullptr;
      if (rules == nullptr || may_describe_object(*rules)) return parent;
    }
    return std::nullopt;
  }

  // A parent sorts before its dotted names, so it is already there if the mapping has it.
  void add(const std::string& name, const Value& value) {
    if (must_flatten(name, value)) {
      for (std::size_t i = 0; i < value.items.size(); ++i) add(name + '.' + std::to_string(i), value.items[i]);
      for (const auto& [key, member] : value.members) add(name + '.' + key, member);
      return;
    }
    if (const auto parent = parent_of(name)) {
      auto found = members_.find(*parent);
      if (found == members_.end()) found = members_.emplace(*parent, Value{.position = value.position});
      if (found->second.is(Value::Kind::kNull)) found->second.kind = Value::Kind::kMapping;
      if (found->second.is(Value::Kind::kMapping)) {
        found->second.members.emplace_back(name.substr(parent->size() + 1), value);
        return;
      }
    }
    members_.emplace(name, value);
  }

  const Value& mapping_;
  const Value* const properties_;
  std::set<std::string_view> declared_;
  std::multimap<std::string, Value, std::less<>> members_;  // `a.b: {x: 1}` and `a: {b: {y: 2}}` are both checked
};

}  // namespace

std::optional<Value> regroup(const Value& schema, const Value& mapping) { return Regrouper(schema, mapping).run(); }

}  // namespace conclave::inline v1::internal
