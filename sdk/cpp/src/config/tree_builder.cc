#include "config/tree_builder.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

namespace conclave::inline v1::internal::config {
namespace {

std::size_t default_expanded_bytes_max(std::size_t bytes_max) {
  constexpr std::size_t kFactor = 8;
  return kFactor * std::clamp<std::size_t>(bytes_max, 1U << 20U, std::numeric_limits<std::size_t>::max() / kFactor);
}

void sort_members(std::vector<Value::Member>& members) { std::ranges::stable_sort(members, {}, &Value::Member::first); }

}  // namespace

TreeBuilder::TreeBuilder(const DocumentLimits& limits)
    : limits_(limits),
      expanded_bytes_max_(limits.expanded_bytes_max.value_or(default_expanded_bytes_max(limits.bytes_max))) {}

void TreeBuilder::key(std::string name, Position position) {
  Collection& mapping = open_.back();
  mapping.has_key = true;
  mapping.merging = false;
  mapping.key = std::move(name);
  mapping.key_position = position;
}

void TreeBuilder::merge_key(Position position) {
  key("<<", position);
  open_.back().merging = true;
}

Status TreeBuilder::scalar(Value::Kind kind, std::string text, Position position) {
  Value value{.kind = kind, .position = position, .text = std::move(text)};
  if (auto counted = count(value); !counted) return counted;
  if (kind == Value::Kind::kNumber) value.number = read_number(value.text).value_or(0);  // 0: too small for a double
  return add(std::move(value));
}

Status TreeBuilder::open(Value::Kind kind, Position position) {
  Value value{.kind = kind, .position = position};
  if (auto counted = count(value); !counted) return counted;
  open_.push_back({.value = std::move(value), .path_bytes = next_path_bytes()});
  return {};
}

Status TreeBuilder::close() {
  Collection& closed = open_.back();
  auto& members = closed.value.members;
  sort_members(members);
  if (const auto first = std::ranges::adjacent_find(members, {}, &Value::Member::first); first != members.end()) {
    key(first->first, {});
    return error_at(std::next(first)->second.position, printable(path()) + ": given twice");
  }
  if (!closed.merged.empty()) {
    for (Value& source : closed.merged) std::ranges::move(source.members, std::back_inserter(members));
    sort_members(members);
    const auto same_name = [](const Value::Member& a, const Value::Member& b) { return a.first == b.first; };
    members.erase(std::unique(members.begin(), members.end(), same_name), members.end());
  }
  Value value = std::move(closed.value);
  open_.pop_back();
  return add(std::move(value));
}

std::size_t TreeBuilder::next_path_bytes() const {
  if (open_.empty()) return 0;
  const Collection& parent = open_.back();
  return parent.path_bytes + 1 +
         (parent.has_key ? parent.key.size() : std::to_string(parent.value.items.size()).size());
}

Status TreeBuilder::count(const Value& value) {
  // A list of scalars is one value of the configuration, so its items add no level.
  const bool is_list_item = !open_.empty() && open_.back().value.is(Value::Kind::kList) && !value.is_collection();
  if (open_.size() >= limits_.depth_max && !is_list_item) {
    return error_at(value.position, "nested deeper than " + std::to_string(limits_.depth_max) + " levels (depth_max)");
  }
  if (++values_ > limits_.values_max) {
    return error_at(value.position, "more than " + std::to_string(limits_.values_max) + " values (values_max)");
  }
  expanded_bytes_ += next_path_bytes() + value.text.size();
  if (expanded_bytes_ > expanded_bytes_max_) {
    return error_at(value.position, "names and values expand to more than " + std::to_string(expanded_bytes_max_) +
                                        " bytes (expanded_bytes_max)");
  }
  return {};
}

Status TreeBuilder::add(Value value) {
  if (open_.empty()) {
    root_ = std::move(value);
    return {};
  }
  Collection& parent = open_.back();
  if (!std::exchange(parent.has_key, false)) {
    parent.value.items.push_back(std::move(value));
  } else if (!parent.merging) {
    value.position = parent.key_position;
    parent.value.members.emplace_back(std::move(parent.key), std::move(value));
  } else {
    if (!parent.merged.empty()) return error_at(parent.key_position, "<<: given twice; use a list, as in <<: [*a, *b]");
    if (value.is(Value::Kind::kList)) {
      parent.merged = std::move(value.items);
    } else {
      parent.merged.push_back(std::move(value));
    }
    if (!std::ranges::all_of(parent.merged, [](const Value& source) { return source.is(Value::Kind::kMapping); })) {
      return error_at(parent.key_position, "a merge key (<<) needs a mapping or a list of mappings");
    }
  }
  return {};
}

Error TreeBuilder::with_path(Error error) const {
  if (const std::string name = path(); !name.empty()) error.message += " (in " + printable(name) + ")";
  return error;
}

std::string TreeBuilder::path() const {
  std::string name;
  for (const Collection& parent : open_) {
    if (!parent.has_key && &parent == &open_.back()) break;
    if (&parent != &open_.front()) name += '.';
    name += parent.has_key ? parent.key : std::to_string(parent.value.items.size());
  }
  return name;
}

}  // namespace conclave::inline v1::internal::config
