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
    if (length > 1 && (style == JsonStyle::kWire || !alters_display(first_code_point(text.substr(i))))) {
      i += length;
      continue;
    }
    out.append(text.substr(copied, i - copied));
    if (length == 0) {
      out += style == JsonStyle::kLog ? "\\ufffd" : "\xef\xbf\xbd";
    } else {
      append_escape(out, length == 1 ? c : first_code_point(text.substr(i)));
    }
    copied = i += std::max<size_t>(length, 1);
  }
  out.append(text.substr(copied));
  out += '"';
}
