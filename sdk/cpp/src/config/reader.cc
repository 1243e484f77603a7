#include "config/reader.h"

#include <algorithm>
#include <memory>
#include <string>
#include <tuple>
#include <utility>

#include "conclave/fields.h"
#include "config/set_content.h"

namespace conclave::inline v1::internal::config {
namespace {

constexpr std::size_t kDepthLimitMax = 100;  // trees are traversed recursively

bool is_scalar(const Value& value) { return !value.is_collection() && !value.is(Value::Kind::kNull); }

// The inverse of parse_list.
std::string join_items(const Value& list) {
  std::string joined;
  for (const Value& item : list.items) {
    const std::string& text = item.text;
    if (!joined.empty()) joined += ", ";
    if (!text.empty() && text.find(',') == text.npos && text.front() != '"' && text.front() != '[' &&
        trim_value(text) == text) {
      joined += text;
      continue;
    }
    joined += '"';
    for (const char c : text) joined.append(c == '"' ? 2 : 1, c);
    joined += '"';
  }
  return joined;
}

// Enters `value` and everything below it into the content under their dotted names.
Status flatten(const std::string& name, const Value& value, SetContent& content) {
  if (value.is(Value::Kind::kNull)) return {};
  if (is_scalar(value) || (value.is(Value::Kind::kList) && std::ranges::all_of(value.items, is_scalar))) {
    if (!content.values.emplace(name, is_scalar(value) ? value.text : join_items(value)).second) {
      const auto later = [](Position a, Position b) { return std::tie(a.line, a.column) < std::tie(b.line, b.column); };
      return error_at(std::max(value.position, content.nodes.at(name)->position, later),
                      printable(name) + ": given twice");
    }
    content.nodes.insert_or_assign(name, &value);
    return {};
  }
  content.nodes.emplace(name, &value);
  for (std::size_t i = 0; i < value.items.size(); ++i) {
    if (auto done = flatten(name + '.' + std::to_string(i), value.items[i], content); !done) return done;
  }
  for (const auto& [key, member] : value.members) {
    if (auto done = flatten(name + '.' + key, member, content); !done) return done;
  }
  return {};
}

}  // namespace

Result<Value> read_tree(Syntax syntax, std::string_view bytes, const DocumentLimits& limits) {
  if (limits.depth_max > kDepthLimitMax) {
    return error_at({}, "DocumentLimits: depth_max: at most " + std::to_string(kDepthLimitMax));
  }
  const auto text = decode_document(bytes, limits.bytes_max);
  if (!text) return fail(text.error());
  return syntax(*text, limits);
}

Result<ConfigSet> read_set(Syntax syntax, Layout layout, std::string_view bytes, Revision revision,
                           const DocumentLimits& limits) {
  auto tree = read_tree(syntax, bytes, limits);
  if (!tree) return fail(std::move(tree.error()));
  if (!tree->is(Value::Kind::kMapping)) {
    return error_at(tree->position, "expected a mapping of names to values, but found " + describe(*tree));
  }
  auto content = std::make_shared<SetContent>();
  content->nested = layout == Layout::kNested;
  content->document = std::make_shared<const Value>(std::move(*tree));
  for (const auto& [name, member] : content->document->members) {
    if (auto done = flatten(name, member, *content); !done) return fail(std::move(done.error()));
  }
  return SetAccess::make(std::move(content), revision);
}

}  // namespace conclave::inline v1::internal::config
