// libyaml misreads or refuses a few things that are ordinary in YAML 1.2. Each such character is replaced by a stand-in
// from the unassigned plane 13 before parsing, and restored in the scalars. Lines keep their numbers.
//
// The server includes this header too, so it uses only the standard library.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

namespace conclave::inline v1::internal::masking {

constexpr std::uint32_t kStandIns = 0xD0000;

constexpr bool is_one_of(char c, std::string_view characters) { return characters.find(c) != characters.npos; }

// Both are for code points above U+FFFF. `text` is UTF-8.
inline void append_code_point(std::string& text, std::uint32_t code) {
  text += static_cast<char>(0xF0U | code >> 18U);
  for (const unsigned shift : {12U, 6U, 0U}) text += static_cast<char>(0x80U | (code >> shift & 0x3FU));
}
inline bool starts_with_stand_in(std::string_view text) { return text >= "\xF3\x90" && text < "\xF3\xA0"; }

// The code point of a pair such as \ud83d\ude00 at the start of `text`, or 0.
inline std::uint32_t escaped_pair(std::string_view text) {
  std::uint32_t high = 0;
  std::uint32_t low = 0;
  if (text.size() < 12 || !text.starts_with("\\u") || text.substr(6, 2) != "\\u") return 0;
  std::from_chars(&text[2], &text[2] + 4, high, 16);
  std::from_chars(&text[8], &text[8] + 4, low, 16);
  return high >> 10U == 0x36 && low >> 10U == 0x37 ? 0x10000 + ((high & 0x3FFU) << 10U | (low & 0x3FFU)) : 0;
}

// Whether the line may end in the header of a block scalar, such as "|" or ">-".
inline bool has_block_header(std::string_view line) {
  for (std::size_t at = line.find_first_of("|>"); at != line.npos; at = line.find_first_of("|>", at + 1)) {
    if (at != 0 && !is_one_of(line[at - 1], " \t")) continue;
    const std::size_t next = line.find_first_not_of(" \t+-0123456789", at + 1);
    if (next == line.npos || is_one_of(line[next], "\r\n#")) return true;
  }
  return false;
}

// Removes indentation with tabs where it means nothing: on blank lines, and before comments and closing brackets.
inline std::string without_idle_tabs(std::string_view text) {
  std::string result;
  bool after_block_indicator = false;  // in this top-level entry, so indented lines may be the content of a | or >
  while (!text.empty()) {
    const std::string_view line = text.substr(0, std::min(text.find_first_of("\r\n"), text.size() - 1) + 1);
    text.remove_prefix(line.size());
    const std::string_view indent = line.substr(0, line.find_first_not_of(" \t"));
    const std::string_view rest = line.substr(indent.size());
    const bool idle = indent.find('\t') != indent.npos && (rest.empty() || is_one_of(rest[0], "\r\n#]}"));
    result += idle && (line[0] == '\t' || !after_block_indicator) ? rest : line;
    if (!is_one_of(line[0], " \t\r\n")) after_block_indicator = false;
    after_block_indicator |= has_block_header(line);
  }
  return result;
}

// False if unmask() could take a character of the UTF-8 `text` for a stand-in.
inline bool can_mask(std::string_view text) {
  for (std::size_t at = text.find('\xF3'); at != text.npos; at = text.find('\xF3', at + 1)) {
    if (starts_with_stand_in(text.substr(at))) return false;
  }
  return text.find("\\U000D") == text.npos && text.find("\\U000d") == text.npos;
}

inline std::string mask(std::string_view original) {
  const std::string text = without_idle_tabs(original);
  std::string result;
  char word = 0;  // the first character of the current word
  char last = 0;  // the last one that is not white space
  bool escaped = false;
  for (std::size_t at = 0; at < text.size();) {
    const std::string_view rest = std::string_view(text).substr(at);
    const char c = rest[0];
    const auto bits = [&](std::size_t i) { return static_cast<unsigned char>(rest[i]) & 0x3FU; };
    // In [::1], [?x] and &a:b, these are no indicators. In {"a" :b}, the colon is one.
    const bool in_word = (c == ':' || c == '?') && rest.size() > 1 && !is_one_of(rest[1], " \t\r\n,[]{}") &&
                         (word == 0 || word == '&') && !is_one_of(last, "\"']}");
    std::size_t size = 1;
    if (in_word || c == '\x7F') {
      append_code_point(result, kStandIns + static_cast<unsigned char>(c));
    } else if (c == '\\' && !escaped && escaped_pair(rest) != 0) {
      for (const std::size_t half : {0U, 6U}) {
        append_code_point(result, kStandIns + '\\');
        result += rest.substr(half + 1, 5);
      }
      size = 12;
    } else if (rest >= "\xC2\x80" && rest < "\xC2\xA0") {  // control characters, and YAML 1.1's line break U+0085
      append_code_point(result, kStandIns + 0x80 + bits(1));
      size = 2;
    } else if (rest.starts_with("\u2028") || rest.starts_with("\u2029")) {  // its other line breaks
      append_code_point(result, kStandIns + 0x2000 + bits(2));
      size = 3;
    } else {
      result += c;
    }
    escaped = c == '\\' && size == 1 && !escaped;
    word = is_one_of(c, " \t\r\n,[{") ? '\0' : word != 0 ? word : c;
    if (!is_one_of(c, " \t\r\n")) last = c;
    at += size;
  }
  return result;
}

inline std::string unmask(std::string_view scalar, bool double_quoted) {
  std::string result;
  while (!scalar.empty()) {
    if (!starts_with_stand_in(scalar)) {
      result += scalar[0];
      scalar.remove_prefix(1);
      continue;
    }
    const unsigned code = (scalar[1] & 0x0FU) << 12U | (scalar[2] & 0x3FU) << 6U | (scalar[3] & 0x3FU);
    if (code == '\\' && double_quoted) {
      std::string pair("\\");
      append_code_point(result, escaped_pair(pair.append(scalar, 4, 5).append("\\").append(scalar, 13, 5)));
      scalar.remove_prefix(18);
      continue;
    }
    if (code >= 0x80) result += code < 0xA0 ? "\xC2" : "\xE2\x80";
    result += static_cast<char>(code < 0xA0 ? code : 0x80 | (code & 0x3FU));
    scalar.remove_prefix(4);
  }
  return result;
}

}  // namespace conclave::inline v1::internal::masking
