// UTF-8, for strings in JSON.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

// The length of the well-formed UTF-8 sequence at the start of `text` (which is not empty); 0: none. Overlong forms,
// surrogates and what is above U+10FFFF are not well-formed (RFC 3629).
size_t utf8_sequence(std::string_view text);
uint32_t first_code_point(std::string_view text);  // of well-formed text
bool is_utf8(std::string_view text);
void append_utf8(std::string& out, uint32_t code_point);

// Control characters, line and paragraph separators, and the characters that change the direction of text.
constexpr bool alters_display(uint32_t c) {
  return c < 0x20 || (c >= 0x7f && c <= 0x9f) || c == 0x61c || c == 0x200e || c == 0x200f ||
         (c >= 0x2028 && c <= 0x202e) || (c >= 0x2066 && c <= 0x2069);
}
