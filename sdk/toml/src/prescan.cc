#include "prescan.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "document/text.h"

namespace conclave::inline v1::internal::config {
namespace {

constexpr std::size_t kMarksPerValue = 6;  // `a.b.c.d = 1.5,`
constexpr std::size_t kDepthMargin = 3;    // `[[name]]` and `1.5` look deeper than they are

// The offset after the string that starts at `start`.
std::size_t skip_string(std::string_view text, std::size_t start) {
  const char mark = text[start];
  const bool multiline = text.substr(start, 3) == std::string(3, mark);
  const std::string delimiter(multiline ? 3 : 1, mark);
  std::size_t at = start + delimiter.size();
  while (at < text.size() && !text.substr(at).starts_with(delimiter)) at += mark == '"' && text[at] == '\\' ? 2 : 1;
  at += delimiter.size();
  // Up to two quotes before the delimiter belong to a multi-line string.
  for (int extra = 0; multiline && extra < 2 && at < text.size() && text[at] == mark; ++extra) ++at;
  return at;
}

bool is_hexadecimal_float(std::string_view word) {
  word.remove_prefix(word.find_first_of("+-") == 0 ? 1 : 0);
  return equals_ignoring_case(word.substr(0, 2), "0x") && word.find_first_of("pP") != word.npos;
}

}  // namespace

Result<DottedWords> prescan_toml(std::string_view text, const DocumentLimits& limits) {
  DottedWords words;
  PositionFinder positions(text);
  std::vector<std::size_t> depths{0};  // one more for each open bracket
  std::size_t dots = 0;                // in the current key
  std::size_t marks = 0;
  std::vector<bool> arrays{false};  // like `depths`
  bool in_value = false;
  for (std::size_t at = 0, next = 0; at < text.size(); at = next) {
    const char c = text[at];
    next = at + 1;
    if (c == '#') {
      next = text.find('\n', at);
    } else if (c == '"' || c == '\'') {
      next = skip_string(text, at);
    } else if (c == '[' || c == '{') {
      depths.push_back(depths.back() + std::exchange(dots, 0) + 1);
      in_value = in_value && c == '[';
      arrays.push_back(in_value);
    } else if (c == ']' || c == '}' || c == ',' || c == '\n') {
      if (c != ',' && c != '\n' && depths.size() > 1) depths.pop_back();
      arrays.resize(depths.size());
      in_value = arrays.back();
      dots = 0;
    } else if (c == '=') {
      in_value = true;
    } else if (c != ' ' && c != '\t' && c != '\r') {
      next = text.find_first_of("#\"'[]{},= \t\r\n", at);
      const std::string_view word = text.substr(at, next - at);
      if (in_value && is_hexadecimal_float(word)) return error_at(positions.at(at), "not TOML: a hexadecimal float");
      if (const auto count = static_cast<std::size_t>(std::ranges::count(word, '.')); count > 0) {
        const Position position = positions.at(at);
        words.emplace(std::pair(position.line, position.column), word);
        dots += count;
        marks += count;
      }
    }
    if (c == '[' || c == '{' || c == ',' || c == '=') ++marks;
    if (depths.back() + dots > limits.depth_max + kDepthMargin) {
      return error_at(positions.at(at),
                      "nested deeper than " + std::to_string(limits.depth_max) + " levels (depth_max)");
    }
    if (marks / kMarksPerValue > limits.values_max) {
      return error_at(positions.at(at),
                      "more than " + std::to_string(limits.values_max) + " values and key segments (values_max)");
    }
  }
  return words;
}

}  // namespace conclave::inline v1::internal::config
