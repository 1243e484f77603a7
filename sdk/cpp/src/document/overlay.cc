#include "document/overlay.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <utility>

namespace conclave::inline v1::internal::config {
namespace {

using DottedValues = std::map<std::string, Value*, std::greater<>>;  // a value precedes those that contain it

// Splits "a.b[1].c" into "a.b" and "1". Spring writes a whole list as "a.b[]".
std::optional<std::pair<std::string_view, std::string_view>> split_at_index(std::string_view name) {
  for (std::size_t open = name.find('[', 1); open != name.npos; open = name.find('[', open + 1)) {
    const std::size_t close = std::min(name.find_first_not_of("0123456789", open + 1), name.size());
    const std::string_view rest = name.substr(close, 2);
    if (rest == "]" || rest == "]." || rest == "][")
      return std::pair(name.substr(0, open), name.substr(open + 1, close - open - 1));
  }
  return std::nullopt;
}

bool has_compound_name(const Value& value) {
  return std::ranges::any_of(value.members, [](const Value::Member& member) {
    return member.first.find_first_of(".[") != std::string::npos || has_compound_name(member.second);
  });
}

// Collects the values of `lower` that `upper` does not name in the same spelling.
void collect_unmatched(Value& lower, const Value* upper, const std::string& path, DottedValues& found) {
  for (auto& [name, member] : lower.members) {
    const Value* const match = upper != nullptr ? upper->find(name) : nullptr;
    if (match == nullptr) found.emplace(path + name, &member);
    collect_unmatched(member, match, path + name + '.', found);
  }
}

void collect_names(const Value& upper, const std::string& path, std::vector<std::string>& names) {
  for (const auto& [name, member] : upper.members) {
    if (member.is(Value::Kind::kNull) && member.text.empty()) continue;
    if (!member.is(Value::Kind::kMapping) || split_at_index(name)) names.push_back(path + name);
    collect_names(member, path + name + '.', names);
  }
}

// Marks what `upper` does not name itself of the lists that it gives. A mapping stays if one of its members does.
void remove_other_items(const DottedValues& unmatched, const Value& upper) {
  std::vector<std::string> names;
  collect_names(upper, "", names);
  ListNames lists;
  for (const std::string& name : names) lists.add(name);
  for (const auto& value : unmatched) lists.add(value.first);
  const std::set<std::string_view> own(names.begin(), names.end());
  std::set<std::string_view> given;
  for (const std::string& name : names) given.insert(lists.whole(name));
  for (const auto& [name, value] : unmatched) {
    const auto is_removed = [](const Value::Member& member) { return member.second.removed; };
    value->removed =
        given.contains(lists.whole(name)) && !own.contains(name) && std::ranges::all_of(value->members, is_removed);
  }
}

// Takes the values out of `upper` that have another spelling in `lower`.
void take_respelled(Value& upper, const Value* lower, const std::string& path, const DottedValues& unmatched,
                    std::multimap<std::string, Value, std::greater<>>& taken) {
  for (auto& [name, member] : upper.members) {
    const Value* const match = lower != nullptr ? lower->find(name) : nullptr;
    const auto other = match == nullptr ? unmatched.find(path + name) : unmatched.end();
    // The logger "org" may have a level beside the loggers within it.
    if (other != unmatched.end() && (member.is(Value::Kind::kNull) || other->second->is(Value::Kind::kNull) ||
                                     member.is(Value::Kind::kMapping) == other->second->is(Value::Kind::kMapping))) {
      taken.emplace(path + name, std::exchange(member, {.removed = true}));
    } else if (!member.members.empty()) {
      take_respelled(member, match, path + name + '.', unmatched, taken);
      member.removed = member.members.empty();
    }
  }
  std::erase_if(upper.members, [](const Value::Member& member) { return member.second.removed; });
}

void lay_over_same_names(Value& lower, Value upper) {
  if (upper.is(Value::Kind::kNull) && upper.text.empty()) return;  // its members are probably commented out
  if (!lower.is(Value::Kind::kMapping) || !upper.is(Value::Kind::kMapping)) {
    upper.removed = upper.is(Value::Kind::kNull);
    upper.order = lower.order;
    upper.unquoted_key = lower.unquoted_key;
    lower = std::move(upper);
    return;
  }
  std::uint32_t next_order = 0;
  for (const Value::Member& member : lower.members) next_order = std::max(next_order, member.second.order + 1);
  std::vector<Value::Member> merged;
  auto below = lower.members.begin();
  for (Value::Member& member : upper.members) {
    while (below != lower.members.end() && below->first < member.first) merged.push_back(std::move(*below++));
    if (below != lower.members.end() && below->first == member.first) {
      lay_over_same_names(below->second, std::move(member.second));
    } else {
      member.second.order += next_order;
      merged.push_back(std::move(member));
    }
  }
  std::move(below, lower.members.end(), std::back_inserter(merged));
  lower.members = std::move(merged);
  lower.position = upper.position;
  if (upper.tag) lower.tag = std::move(upper.tag);
}

void erase_removed(Value& value) {
  std::erase_if(value.members, [](const Value::Member& member) { return member.second.removed; });
  for (Value::Member& member : value.members) erase_removed(member.second);
}

}  // namespace

void lay_over(Value& lower, Value upper) {
  if (has_compound_name(lower) || has_compound_name(upper)) {
    DottedValues unmatched;
    collect_unmatched(lower, &upper, "", unmatched);
    remove_other_items(unmatched, upper);
    std::multimap<std::string, Value, std::greater<>> taken;
    take_respelled(upper, &lower, "", unmatched, taken);
    // In this order, a change invalidates only pointers that are no longer needed.
    for (auto& [name, value] : taken) lay_over(*unmatched.at(name), std::move(value));
  }
  lay_over_same_names(lower, std::move(upper));
  erase_removed(lower);
}

void ListNames::add(std::string_view name) {
  const auto parts = split_at_index(name);
  if (parts && (parts->second == "0" || parts->second.empty())) lists_.emplace(parts->first);
}

std::string_view ListNames::whole(std::string_view name) const {
  const auto parts = split_at_index(name);
  return parts && lists_.contains(parts->first) ? parts->first : name;
}

}  // namespace conclave::inline v1::internal::config
