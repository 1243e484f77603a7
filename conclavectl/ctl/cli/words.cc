#include "ctl/cli/words.h"

#include <algorithm>
#include <charconv>
#include <climits>
#include <cstdint>
#include <cuchar>
#include <cwctype>
#include <utility>

#include "ctl/cli/arguments.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::string_view kEscapeNames = "abfnrtv\\\"";
constexpr std::string_view kEscapedBytes = "\a\b\f\n\r\t\v\\\"";

// Go also escapes the non-ASCII spaces, format characters and private use areas, which the C library calls printable.
bool is_printable_in_go(char32_t code) {
  constexpr std::pair<char32_t, char32_t> kInvisible[] = {
      {0xA0, 0xA0},     {0xAD, 0xAD},     {0x600, 0x605},   {0x61C, 0x61C},     {0x1680, 0x1680},
      {0x180E, 0x180E}, {0x2000, 0x200F}, {0x2028, 0x202F}, {0x205F, 0x206F},   {0x3000, 0x3000},
      {0xE000, 0xF8FF}, {0xFEFF, 0xFEFF}, {0xFFF9, 0xFFFB}, {0xE0000, 0xE007F}, {0xF0000, 0x10FFFF}};
  return std::iswprint(code) != 0 && std::ranges::none_of(kInvisible, [code](const auto& range) {
           return code >= range.first && code <= range.second;
         });
}

// Removes the first character from `bytes`, and returns it as Go's %q prints it.
std::string take_quoted_character(std::string_view& bytes) {
  char32_t code = 0;
  std::mbstate_t state{};
  const std::size_t size = std::mbrtoc32(&code, bytes.data(), bytes.size(), &state);
  const bool valid = size != 0 && size <= bytes.size() && code <= 0x10FFFF;
  const std::string_view character = bytes.substr(0, valid ? size : 1);
  bytes.remove_prefix(character.size());
  if (const std::size_t at = kEscapedBytes.find(character); at != std::string_view::npos)
    return {'\\', kEscapeNames[at]};
  if (valid && is_printable_in_go(code)) return std::string(character);
  if (character.size() == 1) return "\\x" + pad_left(hex_id(static_cast<unsigned char>(character[0])), 2, '0');
  return code <= 0xFFFF ? "\\u" + pad_left(hex_id(code), 4, '0') : "\\U" + pad_left(hex_id(code), 8, '0');
}

Failure malformed_escape() { return Failure(Exit::kInvalidInput, "a quoted string has a malformed \\ escape"); }

std::uint32_t take_code(std::string_view& text, std::size_t digits, int base, std::uint32_t max) {
  std::uint32_t code = 0;
  if (text.size() < digits) throw malformed_escape();
  if (std::from_chars(text.data(), text.data() + digits, code, base).ptr != text.data() + digits || code > max)
    throw malformed_escape();
  text.remove_prefix(digits);
  return code;
}

std::string utf8_of(std::uint32_t code) {
  std::string bytes(MB_LEN_MAX, '\0');
  std::mbstate_t state{};
  const std::size_t size = std::c32rtomb(bytes.data(), code, &state);
  if (size > bytes.size()) throw malformed_escape();
  return bytes.substr(0, size);
}

// `text` starts after the backslash, and is not empty.
std::string take_escape(std::string_view& text) {
  const char kind = text.front();
  if (kind >= '0' && kind <= '7') return {static_cast<char>(take_code(text, 3, 8, 0xFF))};
  text.remove_prefix(1);
  if (kind == 'x') return {static_cast<char>(take_code(text, 2, 16, 0xFF))};
  if (kind == 'u' || kind == 'U') return utf8_of(take_code(text, kind == 'u' ? 4 : 8, 16, 0x10FFFF));
  if (kEscapeNames.find(kind) == std::string_view::npos) throw malformed_escape();
  return {kEscapedBytes[kEscapeNames.find(kind)]};
}

}  // namespace

std::string take_word(std::string_view& text, std::string_view delimiters) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(" \t")));
  if (!text.starts_with('"') && !text.starts_with('\'')) {
    std::string word(text.substr(0, text.find_first_of(delimiters)));
    text.remove_prefix(word.size());
    return word;
  }
  const char closing = text.front();
  text.remove_prefix(1);
  std::string word;
  while (!text.empty()) {
    const char next = text.front();
    text.remove_prefix(1);
    if (next == closing) return word;
    word += next == '\\' && closing == '"' && !text.empty() ? take_escape(text) : std::string(1, next);
  }
  throw Failure(Exit::kInvalidInput, "a quoted string is not closed");
}

std::vector<std::string> split_words(std::string_view line) {
  std::vector<std::string> words;
  for (line = trim(line); !line.empty();) words.push_back(take_word(line));
  return words;
}

std::string quote(std::string_view bytes) {
  std::string text;
  while (!bytes.empty()) text += take_quoted_character(bytes);
  return '"' + text + '"';
}

}  // namespace ctl
