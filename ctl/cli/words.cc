#include "ctl/cli/words.h"

#include <algorithm>
#include <charconv>
#include <climits>
#include <cstdint>
#include <cuchar>

#include "ctl/cli/arguments.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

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
  constexpr std::string_view kNames = "abfnrtv\\\"";
  constexpr std::string_view kBytes = "\a\b\f\n\r\t\v\\\"";
  const char kind = text.front();
  if (kind >= '0' && kind <= '7') return {static_cast<char>(take_code(text, 3, 8, 0xFF))};
  text.remove_prefix(1);
  if (kind == 'x') return {static_cast<char>(take_code(text, 2, 16, 0xFF))};
  if (kind == 'u' || kind == 'U') return utf8_of(take_code(text, kind == 'u' ? 4 : 8, 16, 0x10FFFF));
  if (kNames.find(kind) == std::string_view::npos) throw malformed_escape();
  return {kBytes[kNames.find(kind)]};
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
  for (const char byte : bytes) {
    if (byte == '"' || byte == '\\') text += '\\';
    text += byte;
  }
  return '"' + escape(text) + '"';
}

}  // namespace ctl
