#include "codec/utf8.h"

#include <algorithm>

#include "conclave/text.h"

namespace conclave::inline v1 {

std::size_t internal::utf8_character_length(std::string_view text) {
  const auto first = static_cast<unsigned char>(text.front());
  if (first < 0x80) return 1;
  if (first < 0xC2 || first > 0xF4) return 0;
  const std::size_t length = first < 0xE0 ? 2 : first < 0xF0 ? 3 : 4;
  if (text.size() < length || !std::ranges::all_of(text.substr(1, length - 1), is_utf8_continuation)) return 0;
  const auto second = static_cast<unsigned char>(text[1]);
  const bool overlong = (first == 0xE0 && second < 0xA0) || (first == 0xF0 && second < 0x90);
  const bool not_a_character = (first == 0xED && second > 0x9F) || (first == 0xF4 && second > 0x8F);
  return overlong || not_a_character ? 0 : length;
}

std::size_t internal::utf8_prefix_length(std::string_view text) {
  std::size_t offset = 0;
  while (offset < text.size()) {
    const std::size_t length = utf8_character_length(text.substr(offset));
    if (length == 0) break;
    offset += length;
  }
  return offset;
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
