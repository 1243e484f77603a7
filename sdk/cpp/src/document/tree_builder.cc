#include "document/tree_builder.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <ranges>
#include <utility>

namespace conclave::inline v1::internal::config {
namespace {

std::size_t default_expanded_bytes_max(std::size_t bytes_max) {
  constexpr std::size_t kFactor = 8;
  return kFactor * std::clamp<std::size_t>(bytes_max, 1U << 20U, std::numeric_limits<std::size_t>::max() / kFactor);
}

void sort_members(std::vector<Value::Member>& members) { std::ranges::stable_sort(members, {}, &Value::Member::first); }

// The member that stays takes the earliest place of its name.
void keep_first_of_each_name(std::vector<Value::Member>& members) {
  sort_members(members);
  for (std::size_t i = members.size(); i-- > 1;) {
    std::uint32_t& order = members[i - 1].second.order;
    if (members[i - 1].first == members[i].first) order = std::min(order, members[i].second.order);
  }
  const auto same_name = [](const Value::Member& a, const Value::Member& b) { return a.first == b.first; };
  members.erase(std::unique(members.begin(), members.end(), same_name), members.end());
}

// A tag such as !include leaves the value to the program.
bool is_merge_source(const Value& value) {
  const auto is_mapping = [](const Value& source) { return source.is(Value::Kind::kMapping) && !source.tag; };
  return is_mapping(value) || (value.is(Value::Kind::kList) && std::ranges::all_of(value.items, is_mapping));
}

// `text` is a number of some format. It may be infinite, NaN, or outside the range of a double.
long double numeric_value(std::string_view text) {
  using Limits = std::numeric_limits<long double>;
  if (const auto number = read_number(text)) return *number;
  if (text.ends_with('n') || text.ends_with('N')) return Limits::quiet_NaN();
  const bool tiny = text.find('-', 1) != text.npos || text.starts_with("0.") || text.starts_with("-0.");
  if (tiny) return 0;
  return text.starts_with('-') ? -Limits::infinity() : Limits::infinity();
}

}  // namespace

TreeBuilder::TreeBuilder(const DocumentLimits& limits, Warnings* lenient)
    : limits_(limits),
      lenient_(lenient),
      expanded_bytes_max_(limits.expanded_bytes_max.value_or(default_expanded_bytes_max(limits.bytes_max))) {}

void TreeBuilder::key(std::string name, Position position, bool unquoted) {
  Collection& mapping = open_.back();
  mapping.has_key = true;
  mapping.merging = false;
  mapping.unquoted_key = unquoted;
  mapping.key = std::move(name);
  mapping.key_position = position;
}

void TreeBuilder::merge_key(Position position) {
  key("<<", position, true);
  open_.back().merging = true;
}

Status TreeBuilder::scalar(Value::Kind kind, std::string text, Position position, bool unquoted) {
  Value value{.kind = kind, .unquoted = unquoted, .position = position, .text = std::move(text)};
  if (auto counted = admit(value); !counted) return counted;
  if (kind == Value::Kind::kNumber) value.number = numeric_value(value.text);
  return add(std::move(value));
}

Status TreeBuilder::open(Value::Kind kind, Position position) {
  Value value{.kind = kind, .position = position};
  if (auto counted = admit(value); !counted) return counted;
  open_.push_back({.value = std::move(value), .path_bytes = next_path_bytes()});
  return {};
}

Status TreeBuilder::close() {
  Collection& closed = open_.back();
  auto& members = closed.value.members;
  sort_members(members);
  if (const auto first = std::ranges::adjacent_find(members, {}, &Value::Member::first); first != members.end()) {
    key(first->first, {});
    const Position again = std::next(first)->second.position;
    // YAML programs tell 80 from "80", and apply each merge key.
    const auto differ = [](const Value::Member& a, const Value::Member& b) {
      return a.first == b.first && (a.second.unquoted_key != b.second.unquoted_key || a.first == "<<");
    };
    if (lenient_ == nullptr || (verbatim() && std::ranges::adjacent_find(members, differ) != members.end()))
      return error_at(again, printable(path()) + ": given twice");
    if (!lenient_->full()) lenient_->add(again, printable(path()) + ": given twice, which some programs refuse");
    std::ranges::reverse(members);
    keep_first_of_each_name(members);
  }
  if (!closed.merged.empty()) {
    for (Value& source : closed.merged | std::views::reverse)
      std::ranges::move(source.members, std::back_inserter(members));
    keep_first_of_each_name(members);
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

Status TreeBuilder::admit(Value& value) {
  value.order = static_cast<std::uint32_t>(values_);
  value.tag = std::move(tag_);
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
  if (expects_key()) {
    const Position at = value.position;
    key("(the key at " + std::to_string(at.line) + ":" + std::to_string(at.column) + ")", at);
  } else if (!std::exchange(parent.has_key, false)) {
    parent.value.items.push_back(std::move(value));
  } else if (parent.merging && is_merge_source(value)) {
    return add_merged(std::move(value));
  } else if (parent.merging && lenient_ == nullptr) {
    return error_at(parent.key_position, "a merge key (<<) needs a mapping or a list of mappings");
  } else if (!parent.merging || verbatim()) {
    value.position = parent.key_position;
    value.unquoted_key = parent.unquoted_key;
    parent.value.members.emplace_back(std::move(parent.key), std::move(value));
  }
  return {};
}

Status TreeBuilder::add_merged(Value value) {
  Collection& parent = open_.back();
  if (!parent.merged.empty() && lenient_ == nullptr)
    return error_at(parent.key_position, "<<: given twice; use a list, as in <<: [*a, *b]");
  // Of several merge keys, the last one wins.
  std::ranges::move(value.items | std::views::reverse, std::back_inserter(parent.merged));
  if (value.is(Value::Kind::kMapping)) parent.merged.push_back(std::move(value));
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
