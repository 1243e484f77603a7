#include "document/overlay.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

namespace conclave::inline v1::internal::config {
namespace {

using DottedValues = std::map<std::string, Value*, std::greater<>>;  // a value precedes those that contain it

bool has_dotted_name(const Value& value) {
  return std::ranges::any_of(value.members, [](const Value::Member& member) {
    return member.first.contains('.') || has_dotted_name(member.second);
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

// Takes the values out of `upper` that have another spelling in `lower`.
void take_respelled(Value& upper, const Value* lower, const std::string& path, const DottedValues& unmatched,
                    std::multimap<std::string, Value, std::greater<>>& taken) {
  for (auto& [name, member] : upper.members) {
    const Value* const match = lower != nullptr ? lower->find(name) : nullptr;
    if (match == nullptr && unmatched.contains(path + name)) {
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
  std::set<std::string_view> lists;
  for (const auto& [name, member] : upper.members) {
    if (!member.is(Value::Kind::kNull) || !member.text.empty()) lists.insert(list_name(name));
  }
  std::uint32_t next_order = 0;
  for (auto& [name, member] : lower.members) {
    next_order = std::max(next_order, member.order + 1);
    if (lists.contains(list_name(name)) && upper.find(name) == nullptr) member.removed = true;
  }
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
  if (has_dotted_name(lower) || has_dotted_name(upper)) {
    DottedValues unmatched;
    collect_unmatched(lower, &upper, "", unmatched);
    std::multimap<std::string, Value, std::greater<>> taken;
    take_respelled(upper, &lower, "", unmatched, taken);
    // In this order, a change invalidates only pointers that are no longer needed.
    for (auto& [name, value] : taken) lay_over(*unmatched.at(name), std::move(value));
  }
  lay_over_same_names(lower, std::move(upper));
  erase_removed(lower);
}

std::string_view list_name(std::string_view name) {
  for (std::size_t open = name.find('['); open != name.npos; open = name.find('[', open + 1)) {
    const std::size_t close = name.find_first_not_of("0123456789", open + 1);
    if (open != 0 && close != open + 1 && close != name.npos && name[close] == ']') return name.substr(0, open);
  }
  return name;
}

}  // namespace conclave::inline v1::internal::config
