#include "base/json_string.h"

#include <algorithm>

#include "base/utf8.h"

namespace {

void append_escape(std::string& out, uint32_t code_point) {
  constexpr std::string_view kSpecial = "\"\\\b\f\n\r\t";
  constexpr std::string_view kLetters = "\"\\bfnrt";
  constexpr std::string_view kDigits = "0123456789abcdef";
  out += '\\';
  if (const size_t index = kSpecial.find(static_cast<char>(code_point)); code_point < 0x80 && index < kSpecial.size()) {
    out += kLetters[index];
  } else {
    out += 'u';
    for (const unsigned shift : {12U, 8U, 4U, 0U}) out += kDigits[(code_point >> shift) & 15];
  }
}

// `sequence` is one well-formed character of several bytes.
uint32_t code_point_of(std::string_view sequence) {
  uint32_t value = static_cast<unsigned char>(sequence[0]) & (0x7fU >> sequence.size());
  for (const char c : sequence.substr(1)) value = value << 6 | (static_cast<unsigned char>(c) & 0x3fU);
  return value;
}

// C1 controls, line and paragraph separators, and the characters that change the direction of text.
bool alters_display(uint32_t c) {
  return c <= 0x9f || c == 0x61c || c == 0x200e || c == 0x200f || (c >= 0x2028 && c <= 0x202e) ||
         (c >= 0x2066 && c <= 0x2069);
}

}  // namespace

void append_json_string(std::string& out, std::string_view text, JsonStyle style) {
  const unsigned last_plain = style == JsonStyle::kLog ? 0x7e : 0x7f;
  out += '"';
  size_t copied = 0;
  for (size_t i = 0; i < text.size();) {
    const auto c = static_cast<unsigned char>(text[i]);
    if (c >= 0x20 && c <= last_plain && c != '"' && c != '\\') {
      ++i;
      continue;
    }
    const size_t length = c < 0x80 ? 1 : utf8_sequence(text.substr(i));
    if (length > 1 && (style == JsonStyle::kWire || !alters_display(code_point_of(text.substr(i, length))))) {
      i += length;
      continue;
    }
    out.append(text.substr(copied, i - copied));
    if (length == 0) {
      out += style == JsonStyle::kLog ? "\\ufffd" : "\xef\xbf\xbd";
    } else {
      append_escape(out, length == 1 ? c : code_point_of(text.substr(i, length)));
    }
    copied = i += std::max<size_t>(length, 1);
  }
  out.append(text.substr(copied));
  out += '"';
}
