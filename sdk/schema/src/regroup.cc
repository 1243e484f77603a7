#include "regroup.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace conclave::inline v1::internal {
namespace {

std::string_view first_part(std::string_view name) { return name.substr(0, name.find('.')); }

// What follows the parent that ends at `end`. Spring writes the items of a list as a[0][1].b, which gives "[0][1].b".
std::string_view name_within(std::string_view name, std::size_t end) {
  return name.substr(end + (name.substr(end).starts_with('.') ? 1 : 0));
}

struct Item {
  std::size_t index = 0;
  std::string_view member = {};  // empty if the name is that of the whole item
};

// Reads "[0]" and "[0].host". Only flat keys also count as items without the brackets.
std::optional<Item> item_of(std::string_view name, CheckMode mode) {
  const bool brackets = name.starts_with('[');
  if (!brackets && mode != CheckMode::kFlat) return std::nullopt;
  std::size_t index = 0;
  std::from_chars(name.data() + (brackets ? 1 : 0), name.data() + name.size(), index);
  const std::string written = brackets ? '[' + std::to_string(index) + ']' : std::to_string(index);
  if (name.substr(0, name.find_first_of(".[", 1)) != written) return std::nullopt;
  return Item{index, name_within(name, written.size())};
}

class Regrouper {
 public:
  Regrouper(Evaluation& evaluation, Expectations& expectations, SchemaStack& stack, const Value& schema,
            const Value& mapping)
      : evaluation_(evaluation),
        expectations_(expectations),
        stack_(stack),
        schema_(schema),
        mapping_(mapping),
        declared_(mentioned_names(evaluation, schema)) {}

  std::optional<Value> run() {
    const auto moves = [this](const Value::Member& member) {
      return !evaluation_.spend(kWorkOfValue + member.first.size()) || must_flatten(member.first, member.second) ||
             parent_of(member.first, member.second).has_value();
    };
    if (std::ranges::none_of(mapping_.members, moves)) return std::nullopt;
    if (!evaluation_.spend(kRoundsOfSorting * work_to_compare(mapping_))) return std::nullopt;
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

  // The shortest beginning of a dotted name that stands for an object or a list.
  std::optional<std::string_view> parent_of(std::string_view name, const Value& value) {
    if (name.find_first_of(".[") == name.npos || declared_.contains(name)) return std::nullopt;
    const bool whole = mentions(stack_.applied(), name) || has_own_pattern(name, value);
    for (std::size_t end = name.find_first_of(".["); end != name.npos; end = name.find_first_of(".[", end + 1)) {
      if (!evaluation_.spend(kWorkOfValue + end + name.size() / kBytesOfUnit)) break;
      const std::string_view parent = name.substr(0, end);
      if ((!whole || declared_.contains(parent)) && contains(parent, name, value, whole)) return parent;
    }
    return std::nullopt;
  }

  // `whole`: the undivided name has rules, too.
  bool contains(std::string_view parent, std::string_view name, const Value& value, bool whole) {
    const std::string_view rest = name_within(name, parent.size());
    const bool named = mentions(stack_.applied(), parent);
    const AppliedSchemas rules =
        named ? schemas_for(evaluation_, stack_.applied(), {.name = parent}) : rules_for_entry(parent);
    TypeSet types = kAnyType;
    bool describes_object = false;
    bool has_items = false;
    for (const AppliedSchema& rule : rules) {
      const Expectation& expected = expectations_.of(*rule.schema);
      types &= expected.types;
      describes_object |= expected.describes_object;
      has_items |= evaluation_.keyword(*rule.schema, "items") != nullptr;
    }
    if (types != 0 && (types & kObjectType) == 0) {
      // Coercion forms no list from indexes without brackets, but they do satisfy a subschema that only requires it.
      const bool only_required =
          declared_.contains(parent) && schemas_for(evaluation_, {{&schema_}}, {.name = parent}).empty();
      return (types & kArrayType) != 0 && item_of(rest, only_required ? CheckMode::kFlat : evaluation_.mode());
    }
    if (name[parent.size()] == '[') {
      const bool may_be_list = (named || has_items || types != kAnyType) && (types & kArrayType) != 0;
      return may_be_list && item_of(rest, CheckMode::kCoercing) && has_first_item(parent);
    }
    if (named) {
      const Value* present = mapping_.find(parent);
      const bool taken = present != nullptr && (type_of(*present) & (kObjectType | kNullType)) == 0;
      return describes_object || (!taken && (!whole || rules.empty()));
    }
    // The parent would be an entry of a map. But so could the whole name be, as in `hosts: {a.example: {port: 80}}`.
    if (!describes_object) return false;
    const bool untyped = value.is(Value::Kind::kUntyped);
    const TypeSet given = untyped ? ~(kObjectType | kNullType) : type_of(value);
    if (!value.is(Value::Kind::kMapping) && (types == kAnyType || (types & given) == 0)) return true;
    if (!value.is(Value::Kind::kMapping) && (mentions(rules, rest) || mentions(rules, first_part(rest)))) return true;
    const AppliedSchemas undivided = rules_for_entry(name);
    return std::ranges::all_of(undivided, [](const AppliedSchema& rule) { return rule.schema->members.empty(); });
  }

  // Without it, as in errors[404], the numbers are the keys of a map.
  bool has_first_item(std::string_view list) const {
    const std::string first = std::string(list) + "[0]";
    const auto found = std::ranges::lower_bound(mapping_.members, first, {}, &Value::Member::first);
    return found != mapping_.members.end() && found->first.starts_with(first);
  }

  AppliedSchemas rules_for_entry(std::string_view name) {
    AppliedSchemas rules = schemas_for(evaluation_, stack_.applied(), {.name = name});
    if (!rules.empty()) return rules;
    // No rule is certain to apply. Go by those that may, as in an anyOf, if they agree on the type.
    for (const AppliedSchema& outer : stack_.applied()) {
      for (const Value* map : expectations_.of(*outer.schema).maps) {
        if (!evaluation_.spend(kWorkOfValue)) return {};
        AppliedSchemas possible = schemas_for(evaluation_, {{map}}, {.name = name});
        const Value* others = evaluation_.keyword(*map, "unevaluatedProperties");
        if (possible.empty() && others != nullptr) possible.push_back({others});
        rules.insert(rules.end(), possible.begin(), possible.end());
      }
    }
    const auto types = [this](const AppliedSchema& rule) { return expectations_.of(*rule.schema).types; };
    std::erase_if(rules, [&](const AppliedSchema& rule) { return types(rule) == 0; });
    TypeSet common = kAnyType;
    for (const AppliedSchema& rule : rules) common &= types(rule);
    return common != 0 ? rules : AppliedSchemas();
  }

  bool mentions(const AppliedSchemas& schemas, std::string_view name) {
    return evaluation_.spend(schemas.size() * (kWorkOfValue + name.size() / kBytesOfUnit)) &&
           std::ranges::any_of(
               schemas, [&](const AppliedSchema& one) { return expectations_.of(*one.schema).names.contains(name); });
  }

  // Whether a pattern is meant for the undivided name. "^pool" with rules for an object is not meant for "pool1.size".
  bool has_own_pattern(std::string_view name, const Value& value) {
    const Value* patterns = evaluation_.keyword(schema_, "patternProperties");
    return patterns != nullptr && std::ranges::any_of(patterns->members, [&](const Value::Member& pattern) {
             if (!evaluation_.matches(pattern.first, name, {.name = name})) return false;
             return value.is(Value::Kind::kMapping) || !expectations_.of(pattern.second).describes_object;
           });
  }

  // A parent sorts before its dotted names, so it is already there if the mapping has it.
  void add(const std::string& name, const Value& value) {
    if (!evaluation_.spend(name.size())) return;
    if (must_flatten(name, value)) {
      for (std::size_t i = 0; i < value.items.size(); ++i) add(name + '.' + std::to_string(i), value.items[i]);
      for (const auto& [key, member] : value.members) add(std::string(name).append(".").append(key), member);
    } else if (const auto parent = parent_of(name, value)) {
      group(*parent, value.position).members.emplace_back(std::string(name_within(name, parent->size())), value);
    } else {
      members_.emplace(name, value);
    }
  }

  Value& group(std::string_view name, config::Position position) {
    auto [found, last] = members_.equal_range(name);
    while (found != last && (type_of(found->second) & (kObjectType | kNullType)) == 0) ++found;
    if (found == last) found = members_.emplace(name, Value{.position = position});
    found->second.kind = Value::Kind::kMapping;
    return found->second;
  }

  Evaluation& evaluation_;
  Expectations& expectations_;
  SchemaStack& stack_;
  const Value& schema_;
  const Value& mapping_;
  const std::set<std::string_view> declared_;
  std::multimap<std::string, Value, std::less<>> members_;  // `a.b: {x: 1}` and `a: {b: {y: 2}}` are both checked
};

}  // namespace

std::optional<Value> regroup(Evaluation& evaluation, Expectations& expectations, SchemaStack& stack,
                             const Value& schema, const Value& mapping) {
  return Regrouper(evaluation, expectations, stack, schema, mapping).run();
}

std::optional<Value> indexed_list(const Value& mapping, CheckMode mode) {
  std::map<std::size_t, Value> items;
  for (const auto& [name, value] : mapping.members) {
    const auto named = item_of(name, mode);
    if (!named) return std::nullopt;
    const Value empty{.kind = Value::Kind::kMapping, .position = value.position};
    Value& item = items.try_emplace(named->index, named->member.empty() ? value : empty).first->second;
    if (named->member.empty()) continue;
    if (!item.is(Value::Kind::kMapping)) return std::nullopt;
    item.members.emplace_back(std::string(named->member), value);
  }
  if (items.empty() || items.rbegin()->first != items.size() - 1) return std::nullopt;
  Value list{.kind = Value::Kind::kList, .position = mapping.position};
  for (auto& [index, item] : items) {
    std::ranges::stable_sort(item.members, {}, &Value::Member::first);
    list.items.push_back(std::move(item));
  }
  return list;
}

}  // namespace conclave::inline v1::internal
