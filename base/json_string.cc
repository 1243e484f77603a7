#include "base/json_string.h"

#include "base/utf8.h"

namespace {

void append_ascii_escape(std::string& out, unsigned char c) {
  constexpr std::string_view kSpecial = "\"\\\b\f\n\r\t";
  constexpr std::string_view kLetters = "\"\\bfnrt";
  constexpr std::string_view kDigits = "0123456789abcdef";
  out += '\\';
  if (const size_t index = kSpecial.find(static_cast<char>(c)); index != std::string_view::npos) {
    out += kLetters[index];
  } else {
    out += "u00";
    out += kDigits[c >> 4];
    out += kDigits[c & 15];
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
    if (const size_t length = c < 0x80 ? 0 : utf8_sequence(text.substr(i)); length > 0) {
      i += length;
      continue;
    }
    out.append(text.substr(copied, i - copied));
    if (c < 0x80) {
      append_ascii_escape(out, c);
    } else {
      out += style == JsonStyle::kLog ? "\\ufffd" : "\xef\xbf\xbd";
    }
    copied = ++i;
  }
  out.append(text.substr(copied));
  out += '"';
}
