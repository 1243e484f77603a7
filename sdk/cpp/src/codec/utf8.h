// UTF-8 and ASCII primitives behind conclave/text.h. None depends on the locale.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>

namespace conclave::inline v1::internal {

constexpr bool is_utf8_continuation(char c) { return (static_cast<unsigned char>(c) & 0xC0U) == 0x80; }
// The length of the character at the start of `text`, or 0 if it is malformed, overlong or a surrogate.
std::size_t utf8_character_length(std::string_view text);
std::size_t utf8_prefix_length(std::string_view text);    // the offset of the first invalid byte, or the size
void append_utf8(std::string& out, char32_t code_point);  // also a surrogate, which makes `out` invalid

// Whether one encoded character is a control character, a text direction control, or a line or paragraph separator.
bool is_control_character(std::string_view character);
void append_escaped(std::string& out, std::string_view bytes);  // each byte as \n, \r, \t or \xNN
std::string escape_controls(std::string_view text);             // escapes those characters and invalid UTF-8

std::string ascii_lowercase(std::string_view text);
// Removes any sequence of `paddings` from both ends.
std::string_view strip_any(std::string_view text, std::initializer_list<std::string_view> paddings);

}  // namespace conclave::inline v1::internal
