// Splits the text of a list field into its items.
#include <algorithm>
#include <limits>
#include <utility>

#include "conclave/fields.h"
#include "document/reader.h"

namespace conclave::inline v1::internal {
namespace config {
namespace {

// Tells `[a, b]` and `["a"` from comma-separated items that start with a bracket, such as `[::1]:80, [::2]:80`.
bool looks_like_array(std::string_view text) {
  if (!text.starts_with('[')) return false;
  const std::size_t close = text.find(']');
  const std::string_view inside = trim_value(text.substr(1, close - 1));
  if (std::ranges::count(inside, ':') >= 2 && inside.find_first_of(",\"'/") == inside.npos) return false;  // IPv6
  return close >= text.size() - 1 || inside.find_first_of(",\"'[") != inside.npos;
}

Result<std::vector<std::string>> split_json_array(std::string_view text) {
  constexpr std::size_t kUnlimited = std::numeric_limits<std::size_t>::max();
  auto array = read_tree(parse_json, text, {.bytes_max = kUnlimited, .depth_max = 1, .values_max = kUnlimited});
  if (!array || std::ranges::any_of(array->items, [](const Value& item) { return item.is(Value::Kind::kNull); })) {
    return invalid_value(text, R"(is not a list: write a, b or ["a", "b"], and quote an item that starts with [)");
  }
  std::vector<std::string> items;
  for (Value& item : array->items) items.push_back(std::move(item.text));
  return items;
}

Result<std::vector<std::string>> split_at_commas(std::string_view list) {
  std::vector<std::string> items;
  for (std::string_view text = list;;) {
    std::string& item = items.emplace_back();
    std::size_t comma = 0;
    if (const std::size_t first = text.find_first_not_of(kWhiteSpace); first != text.npos && text[first] == '"') {
      std::size_t at = first + 1;
      while (at < text.size() && (text[at] != '"' || text.substr(at, 2) == "\"\"")) {
        item += text[at];
        at += text[at] == '"' ? 2 : 1;
      }
      comma = std::min(text.find(',', at), text.size());
      if (at == text.size() || !trim_value(text.substr(at + 1, comma - at - 1)).empty()) {
        return invalid(quote_value(list) + ": a quoted part does not end before its comma");
      }
    } else {
      comma = std::min(text.find(','), text.size());
      item = trim_value(text.substr(0, comma));
    }
    if (comma == text.size()) return items;
    text.remove_prefix(comma + 1);
  }
}

}  // namespace
}  // namespace config

Result<std::vector<std::string>> parse_list(std::string_view text) {
  text = trim_value(text);
  if (text.empty()) return std::vector<std::string>();
  return config::looks_like_array(text) ? config::split_json_array(text) : config::split_at_commas(text);
}

}  // namespace conclave::inline v1::internal
