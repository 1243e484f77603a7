#include "codec/utf8.h"

#include <algorithm>
#include <iterator>

#include "conclave/text.h"

// The application may use another version of utfcpp, so this copy has its own namespace.
#define utf8 conclave_utf8
#include <utf8/unchecked.h>
#undef utf8

namespace conclave::inline v1 {

std::size_t internal::utf8_prefix_length(std::string_view text) {
  return static_cast<std::size_t>(conclave_utf8::find_invalid(text.begin(), text.end()) - text.begin());
}

std::size_t internal::utf8_character_length(std::string_view text) {
  auto end = text.begin();
  if (utf8_prefix_length(text.substr(0, 4)) > 0) conclave_utf8::unchecked::next(end);
  return static_cast<std::size_t>(end - text.begin());
}

void internal::append_utf8(std::string& out, char32_t code_point) {
  conclave_utf8::unchecked::append(code_point, std::back_inserter(out));
}

bool internal::is_control_character(std::string_view character) {
  const auto within = [character](std::string_view first, std::string_view last) {
    return character >= first && character <= last;
  };
  // UTF-8 sorts as the code points do.
  return character < " " || within("\x7F", "\u009F") || character == "\u061C" || within("\u200E", "\u200F") ||
         within("\u2028", "\u202E") || within("\u2066", "\u2069");
}

void internal::append_escaped(std::string& out, std::string_view bytes) {
  constexpr std::string_view kHex = "0123456789abcdef";
  for (const unsigned char byte : bytes) {
    if (byte == '\n' || byte == '\r' || byte == '\t') {
      out += byte == '\n' ? "\\n" : byte == '\r' ? "\\r" : "\\t";
    } else {
      out += {'\\', 'x', kHex[byte >> 4U], kHex[byte & 15U]};
    }
  }
}

std::string internal::ascii_lowercase(std::string_view text) {
  std::string lower(text);
  for (char& c : lower)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return lower;
}

std::string_view internal::strip_any(std::string_view text, std::initializer_list<std::string_view> paddings) {
  for (std::size_t before = 0; before != text.size();) {
    before = text.size();
    for (const std::string_view padding : paddings) {
      if (text.starts_with(padding)) text.remove_prefix(padding.size());
      if (text.ends_with(padding)) text.remove_suffix(padding.size());
    }
  }
  return text;
}

std::string internal::escape_controls(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::size_t length = utf8_character_length(text);
    const std::string_view character = text.substr(0, std::max<std::size_t>(length, 1));
    text.remove_prefix(character.size());
    if (length == 0 || is_control_character(character)) {
      append_escaped(out, character);
    } else {
      out += character;
    }
  }
  return out;
}

bool is_utf8(std::string_view text) noexcept { return internal::utf8_prefix_length(text) == text.size(); }

std::string_view truncate_utf8(std::string_view text, std::size_t bytes_max) noexcept {
  if (text.size() <= bytes_max) return text;
  while (bytes_max > 0 && internal::is_utf8_continuation(text[bytes_max])) --bytes_max;
  return {text.data(), bytes_max};
}

}  // namespace conclave::inline v1
